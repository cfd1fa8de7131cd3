import Automata

/// Deletes a large tree of Consul keys with one change for the whole prefix, instead of a change and a tombstone for each key.
///
/// It raises `CatalogState.goneFloor`, as `KeyOperation.deleteTree` does for a still larger tree, and has that operation's
/// encoding. Every release can read the rows that it leaves. But they differ, so it has a command version of its own,
/// which releases before 0.4 do not understand. Only members of release 0.4 propose it.
package struct BulkTreeDeletion: SpaceCommand {
    package static var space: SpaceID { .catalog }
    package static var currentVersion: UInt8 { 2 }
    /// The first byte of the change's key, in place of a `CatalogKind`. The prefix follows it.
    fileprivate static let changeMark: UInt8 = 0x80

    let prefix: [UInt8]

    package init(prefix: [UInt8]) { self.prefix = prefix }

    package init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        guard version == Self.currentVersion else { throw CommandDecodingError.unknownVersion(version) }
        guard case .key(.deleteTree(let prefix), _) = try CatalogCommand(decoding: payload, version: version)
        else { throw CommandDecodingError.malformed }
        self.prefix = prefix
    }

    /// The command that every release understands.
    package var keyByKey: CatalogCommand { .key(.deleteTree(prefix), fence: nil) }

    package func encoded() -> [UInt8] { keyByKey.encoded() }

    package var takesRoom: Bool { false }

    var change: Change { Change(.delete, [Self.changeMark] + prefix, of: .catalog) }
}

extension CatalogSpace: RangeChangeSpace {
    static func range(ofChange key: UnsafeRawBufferPointer) -> KeyRange? {
        key.first == BulkTreeDeletion.changeMark ? CatalogKind.key.range(of: [UInt8](key.dropFirst())) : nil
    }
}
