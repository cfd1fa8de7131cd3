import Coordination

/// The commands that restore a snapshot of Consul in the target of a migration.
package struct ConsulSnapshotCopy {
    private static let partBytes: Int = 256 << 10

    /// Only the last part changes what clients see.
    package private(set) var parts: [Command] = []
    /// They follow the last part, and create the sessions with their locks.
    package let sessions: [Command]
    /// One line for each kind of record that does not carry over.
    package let notices: [String]

    /// - Parameter id: must differ for each restore.
    package init(_ archive: [UInt8], needsTokens: Bool, id: UniqueID) throws(SnapshotArchive.Fault) {
        let contents: SnapshotArchive.Contents = try SnapshotArchive.contents(
            of: archive, needsTokens: needsTokens)
        sessions = contents.sessions.flatMap(\.creation).map(\.command)
        notices = contents.skipped.map { "skipped \($0.key): \($0.value)" }.sorted()
        var rows: ArraySlice<SnapshotRow> = contents.rows[...]
        repeat {
            var bytes: Int = 0
            let part: ArraySlice<SnapshotRow> = rows.prefix { (row: SnapshotRow) in
                defer { bytes += row.key.count + row.value.count + 16 }
                return bytes < Self.partBytes
            }
            rows = rows.dropFirst(part.count)
            parts.append(
                CatalogCommand.restore(
                    SnapshotPart(of: id, from: UInt64(part.startIndex), Array(part), isLast: rows.isEmpty)
                )
                .command)
        } while !rows.isEmpty
    }
}
