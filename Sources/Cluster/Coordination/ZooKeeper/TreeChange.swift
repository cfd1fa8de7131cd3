import Automata

/// One change of the tree, as history has it and watchers are told.
public struct TreeChange: Hashable, Sendable {
    public enum Kind: UInt8, Sendable {
        case created = 1
        case deleted, dataChanged, accessChanged
    }

    public var kind: Kind
    public var path: [UInt8]
    /// Who may do what with the node; of one that is deleted, who might have.
    public var access: [AccessEntry]
    public var revision: Int64

    init(_ kind: Kind, _ path: [UInt8], _ access: [AccessEntry], at revision: Int64) {
        self.kind = kind
        self.path = path
        self.access = access
        self.revision = revision
    }

    /// Whether `actor` may know of it.
    public func isVisible(to actor: TreeActor) -> Bool { actor.may(.read, by: access) }
}

// In history a change has the path for its key, and as its value the kind (1 byte) and the access. The data are not
// there: who is told of a change reads them from the tree, and history would hold them many times over.
extension TreeChange {
    var change: Change {
        var encoder = CommandEncoder(capacity: 32)
        encoder.write(kind.rawValue)
        encoder.write(access)
        return Change(kind == .deleted ? .delete : .put, path, encoder.bytes, of: .tree, at: revision)
    }

    /// Throws `StoreError` where it is no change of the tree.
    public init(_ change: Change) throws {
        self = try StoreError.reading("a change of the tree") {
            try change.value.withUnsafeBytes { bytes in
                var reader = TreeRowReader(bytes)
                guard let kind = Kind(rawValue: try reader.byte()) else {
                    throw CommandDecodingError.malformed
                }
                let access = try reader.access()
                try reader.end()
                return TreeChange(kind, change.key, access, at: change.revision)
            }
        }
    }
}
