import Coordination
import TextForms

extension AdminServer {
    /// Reads this member's change journal, so it works without a quorum.
    func history(_ arguments: AdminArguments) async throws -> JSONValue {
        let apis: [DataAPI] = try DataAPI.selected(by: arguments)
        guard let name: String = arguments["key"] ?? arguments["prefix"],
            arguments["key"] == nil || arguments["prefix"] == nil
        else {
            throw AdminFailure.invalid("give either the parameter key or the parameter prefix")
        }
        let search = HistorySearch(
            name: Array(name.utf8), isPrefix: arguments["key"] == nil, apis: apis,
            limit: try arguments.integer("limit", in: 1...10_000) ?? 20,
            before: Int64(try arguments.integer("before", in: 1...Int.max) ?? .max))
        var notes: [String] = []
        do { try await call(.linearizableRead) } catch {
            notes.append("The latest changes may be missing: \(AdminFailure(error).message).")
        }
        if !host.configuration.recordsHistory {
            notes.append("This member records no history, because its --history-retention is 0.")
        }
        return try await scan { [notes] in try search.run(in: $0, notes: notes) }.json
    }
}

/// The latest changes of a key, or of the keys below a prefix.
struct HistorySearch: Sendable {
    let name: [UInt8]
    let isPrefix: Bool
    let apis: [DataAPI]
    let limit: Int
    /// Only earlier revisions are listed.
    let before: Int64

    /// The keys that one revision has changed in the same way make one row, which names the first of them.
    func run(in view: any OrderedReader, notes: [String]) throws -> AdminHistory {
        let journal = JournalReader(view)
        let cell: [UInt8] = try DataAPI.chubby.root(in: view).dropLast()
        let names: [(space: SpaceID, name: [UInt8])] = try apis.compactMap { (api: DataAPI) in
            try api.storedPrefix(name, in: view).map { (api.space, $0) }
        }
        var rows: [(change: RecordedChange, count: Int)] = []
        var isTruncated: Bool = false
        try journal.visitNewestFirst(before: before) { (entry: JournalEntry) in
            let stored: UnsafeRawBufferPointer = RecordedChange.storedName(of: entry)
            guard
                names.contains(where: {
                    $0.space == entry.space && (isPrefix || $0.name.count == stored.count)
                        && stored.starts(with: $0.name)
                }),
                let change = RecordedChange(entry, cell: cell)
            else { return true }
            let same: Int? = rows.indices.reversed().prefix { rows[$0].change.revision == change.revision }
                .first {
                    (rows[$0].change.api, rows[$0].change.kind, rows[$0].change.isDeletion) == (
                        change.api, change.kind, change.isDeletion
                    )
                }
            if let same {
                rows[same] = (change, rows[same].count + 1)
            } else if rows.count < limit || rows.last?.change.revision == change.revision {
                rows.append((change, 1))
            } else {
                isTruncated = true
            }
            return !isTruncated
        }
        let coverage: JournalReader.Coverage = try journal.coverage(of: apis.map(\.space))
        return AdminHistory(
            changes: rows.map { $0.change.row(count: $0.count) }, truncated: isTruncated,
            completeAfterRevision: Int(coverage.after),
            completeSince: coverage.unixMilliseconds.map(utcTime), notes: notes)
    }
}
