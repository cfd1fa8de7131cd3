import Coordination
import TextForms

extension ConsoleCall {
    private static let historyPageSize: Int = 20
    /// A page of a key's history ends once its values exceed this.
    private static let historyPageBytes: Int = 2 << 20

    /// The changes of one key, newest first, each with the value before and after it.
    func history() async throws -> JSONValue {
        let (api, key): (DataAPI, [UInt8]) = (try api, try bytes("key"))
        let before = Int64(try arguments.integer("before", in: 1...Int.max) ?? .max)
        let limit: Int? = try arguments.integer("limit", in: 1...Self.historyPageSize)
        return try await server.scan { (view: any OrderedReader) in
            let (browser, journal): (any KeyBrowser, JournalReader) = (
                try api.browser(for: viewer, in: view), JournalReader(view)
            )
            var later: PastValue = try browser.entry(key).map { .value($0.value) } ?? .absent
            let coverage: JournalReader.Coverage = try journal.coverage(of: [api.space])
            let recorded: [UInt8] = api == .consul ? [CatalogKind.key.rawValue] + key : key
            var (changes, bytes, hasMore): ([JSONValue], Int, Bool) = ([], 0, false)
            try journal.visitNewestFirst { (entry: JournalEntry) in
                guard entry.revision > coverage.after else { return false }
                guard entry.space == api.space, entry.key.elementsEqual(recorded) else { return true }
                hasMore = changes.count >= Self.historyPageSize || bytes > Self.historyPageBytes
                let earlier: PastValue = try browser.value(replacedBy: entry)
                if entry.revision < before, !hasMore,
                    try (browser as? any NodeBrowser)?.mayKnow(of: entry) ?? true
                {
                    changes.append(
                        entry.consoleJSON(for: viewer).merging(["before": earlier.json, "after": later.json]))
                    if case .value(let value) = earlier { bytes += 2 * value.count }
                }
                later = earlier
                return !hasMore && changes.count != limit
            }
            return [
                "changes": changes, "hasMore": hasMore, "since": coverage.unixMilliseconds.map(utcTime),
                "isRecorded": server.host.configuration.recordsHistory,
            ]
        }
    }

    /// One page of what a revision has changed in one API, last change first.
    func revision() async throws -> JSONValue {
        let api: DataAPI = try api
        _ = try arguments.required("revision")
        let revision = Int64(try arguments.integer("revision", in: 1...Int.max - 1) ?? 1)
        let offset: Int = try arguments.integer("offset", in: 0...Int(Int32.max)) ?? 0
        return try await read { (view: any OrderedReader) in
            let browser: any KeyBrowser = try api.browser(for: viewer, in: view)
            var (rows, total): ([JSONValue], Int) = ([], 0)
            try JournalReader(view).visitNewestFirst(before: revision + 1) { (entry: JournalEntry) in
                guard entry.revision == revision else { return false }
                guard entry.space == api.space, !entry.repeatsServiceChange,
                    try entry.isVisible(to: viewer, in: browser)
                else { return true }
                if total >= offset, rows.count < Self.pageSize {
                    let name = JSONValue(base64: [UInt8](RecordedChange.storedName(of: entry)))
                    rows.append(
                        entry.consoleJSON(for: viewer).merging(["kind": "\(entry.kind)", "key": name]))
                }
                total += 1
                return true
            }
            return ["rows": rows, "total": total]
        }
    }

    func timeline() async throws -> JSONValue {
        let page = TimelinePage(
            viewer: viewer, apis: try DataAPI.selected(by: arguments).filter(viewer.mayUse),
            prefix: try bytes("prefix"), principal: arguments["principal"] ?? "",
            after: Int64(try arguments.integer("after", in: 0...Int.max) ?? 0),
            before: Int64(try arguments.integer("before", in: 1...Int.max) ?? .max))
        return try await read(page.read)
    }
}

/// The latest changes between two revisions that a viewer may know of. What one revision has done in one API makes one row.
struct TimelinePage: Sendable {
    private struct Row {
        let revision: Int64
        let api: DataAPI
        let action: String
        let kind: String
        let origin: JSONValue
        /// The shortest of the keys, and the length of the prefix that all of them have.
        var key: [UInt8]
        var commonBytes: Int
        var count: Int = 1

        var json: JSONValue {
            origin.merging([
                "api": api.rawValue, "kind": kind, "key": JSONValue(base64: key), "commonBytes": commonBytes,
                "count": count,
            ])
        }
    }

    static let maxRows: Int = 100
    /// A page ends after so many changes, matching or not, which bounds the cost of a filter.
    static let maxScanned: Int = 250_000
    private static let maxKeyBytes: Int = 4096

    let viewer: Viewer
    let apis: [DataAPI]
    let prefix: [UInt8]
    let principal: String
    let after: Int64
    let before: Int64

    /// `next` in the result is the `before` of the next older page, if there is one.
    @Sendable func read(_ view: any OrderedReader) throws -> JSONValue {
        let sources: [(api: DataAPI, browser: any KeyBrowser, prefix: [UInt8])] = try apis.compactMap {
            (api: DataAPI) in
            try api.storedPrefix(prefix, in: view).map { (api, try api.browser(for: viewer, in: view), $0) }
        }
        var (rows, scanned, lastRevision): ([Row], Int, Int64) = ([], 0, 0)
        var next: Int64?
        try JournalReader(view).visitNewestFirst(before: before) { (entry: JournalEntry) in
            guard entry.revision > after else { return false }
            if entry.revision != lastRevision, rows.count >= Self.maxRows || scanned >= Self.maxScanned {
                next = entry.revision + 1
                return false
            }
            (scanned, lastRevision) = (scanned + 1, entry.revision)
            let name: UnsafeRawBufferPointer = RecordedChange.storedName(of: entry)
            guard let source = sources.first(where: { $0.api.space == entry.space }),
                name.starts(with: source.prefix),
                principal.isEmpty || entry.origin.client?.principal == principal
            else { return true }
            if !prefix.isEmpty || !entry.repeatsServiceChange,
                try entry.isVisible(to: viewer, in: source.browser)
            {
                add(entry, of: source.api, entry.kind, named: name, to: &rows)
            }
            return true
        }
        return [
            "revision": Int(try LedgerReader(view).revision()), "changes": rows.map(\.json),
            "next": next.map { Int($0) },
        ]
    }

    private func add(
        _ entry: JournalEntry, of api: DataAPI, _ kind: CatalogKind, named name: UnsafeRawBufferPointer,
        to rows: inout [Row]
    ) {
        let key: [UInt8] = Array(name.prefix(Self.maxKeyBytes))
        let same: Int? = rows.indices.reversed().prefix { rows[$0].revision == entry.revision }.first {
            rows[$0].api == api && rows[$0].action == entry.action && rows[$0].kind == "\(kind)"
        }
        guard let same else {
            return rows.append(
                Row(
                    revision: entry.revision, api: api, action: entry.action, kind: "\(kind)",
                    origin: entry.consoleJSON(for: viewer), key: key, commonBytes: key.count))
        }
        rows[same].commonBytes = zip(rows[same].key.prefix(rows[same].commonBytes), key).prefix { $0 == $1 }
            .count { _ in true }
        if key.count <= rows[same].key.count { rows[same].key = key }
        rows[same].count += 1
    }
}

extension JournalEntry {
    fileprivate var kind: CatalogKind {
        space == .catalog ? key.first.flatMap(CatalogKind.init) ?? .key : .key
    }

    fileprivate var action: String {
        guard kind == .key else { return catalogChange.map { "\($0.action)" } ?? "changed" }
        return isDeletion ? "delete" : "put"
    }

    /// The change of a service instance is recorded for its node too.
    fileprivate var repeatsServiceChange: Bool { kind == .node && catalogChange?.instance.isEmpty == false }

    fileprivate func isVisible(to viewer: Viewer, in browser: any KeyBrowser) throws -> Bool {
        // The journal has the names of nodes and services in lowercase, and ACL rules match by case.
        guard kind == .key else { return viewer.mayAdminister }
        return try (browser as? any NodeBrowser)?.mayKnow(of: self)
            ?? browser.mayKnow([UInt8](RecordedChange.storedName(of: self)))
    }

    /// Only administrators see the addresses of other clients.
    fileprivate func consoleJSON(for viewer: Viewer) -> JSONValue {
        let client: ClientLabel? = origin.client
        let change: CatalogChange? = catalogChange
        return [
            "revision": Int(revision), "time": utcTime(unixMilliseconds),
            "action": action, "node": change?.node, "instance": change?.instance, "check": change?.check,
            "principal": client.flatMap { $0.principal.isEmpty ? nil : $0.principal },
            "hasClient": client != nil,
            "address": viewer.mayAdminister ? client?.address : nil,
        ]
    }
}

extension PastValue {
    var json: JSONValue {
        switch self {
        case .absent: ["state": "absent"]
        case .unavailable: ["state": "unavailable"]
        case .value(let value): ["state": "present", "value": JSONValue(base64: value)]
        }
    }
}
