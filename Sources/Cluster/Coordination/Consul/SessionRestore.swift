import ProtobufWire

/// The last part of a snapshot whose rows may include sessions and their locks. They come back in the same revision as
/// the keys, so no other client can acquire a lock before its holder has it again.
///
/// The history after the snapshot may have happened in another cluster, so the restore makes a `RevisionJump`: every key
/// gets a `ModifyIndex` and a `LockIndex` above all that this history can have issued. The other state machines have lost
/// nothing, and see only that the revision has risen.
///
/// A large restore is staged, and must then take exactly the revision that is reserved for it. A command without a part
/// therefore comes first, and only raises the revision.
///
/// The encoding is the jump, followed by that of `CatalogCommand.restore` if there is a part.
package struct SessionRestore: SpaceCommand {
    package static var space: SpaceID { .catalog }
    package static var currentVersion: UInt8 { 4 }
    /// Version 3 has no jump. The logs and archives of release 0.5 hold it.
    static let versions: ClosedRange<UInt8> = 3...currentVersion
    /// The `table` of a row that holds a command. Such rows are only staged, and never part of a saved snapshot.
    static let commandsTable: UInt8 = 0xFF

    package struct Outcome: SpaceOutcome {
        /// The outcome of the restore, followed by that of each command if the restore has succeeded.
        package let steps: [CatalogOutcome]

        init(steps: [CatalogOutcome]) { self.steps = steps }

        package init(refused refusal: LedgerRefusal, revision: Int64) {
            steps = [.refused(refusal, revision: revision)]
        }

        package var operation: String? { nil }
    }

    let part: SnapshotPart?
    /// An empty jump raises nothing.
    let jump: RevisionJump

    package init(_ part: SnapshotPart?, jump: RevisionJump) { (self.part, self.jump) = (part, jump) }

    package init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        guard Self.versions.contains(version) else { throw CommandDecodingError.unknownVersion(version) }
        var decoder = CommandDecoder(payload)
        if version == Self.currentVersion {
            let encoded: [UInt8] = try decoder.string()
            do { jump = try RevisionJump(decoding: encoded[...]) } catch {
                throw CommandDecodingError.malformed
            }
        } else {
            jump = RevisionJump()
        }
        let rest: UnsafeRawBufferPointer = decoder.rest()
        guard !rest.isEmpty || version < Self.currentVersion else {
            part = nil
            return
        }
        guard case .restore(let part) = try CatalogCommand(decoding: rest, version: version),
            part.isLast
        else { throw CommandDecodingError.malformed }
        self.part = part
    }

    package func encoded() -> [UInt8] {
        var encoder = CommandEncoder(capacity: 64)
        encoder.write(jump.encoded)
        if let part { encoder.writeRest(CatalogCommand.restore(part).encoded()) }
        return encoder.bytes
    }

    package var takesRoom: Bool { true }

    /// The row for a command that creates a session, acquires a lock or stores a prepared query.
    package static func row(for command: CatalogCommand) -> SnapshotRow {
        SnapshotRow(table: commandsTable, key: [], value: command.encoded())
    }

    /// Nil if the row holds no such command.
    static func stagedCommand(in row: SnapshotRow) -> CatalogCommand? {
        guard let command = try? CatalogCommand(decoding: row.value, version: CatalogCommand.currentVersion)
        else { return nil }
        switch command {
        case .createSession, .setQuery, .key(.put(_, _, _, .acquired), _): return command
        default: return nil
        }
    }
}
