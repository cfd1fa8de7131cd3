import Coordination
import HTTP

/// `GET /v1/kv/`: one key, a tree, or the names below a prefix. Keys that the caller may not read are left out.
struct KVReadHandler: CallScoped {
    let call: ConsulCall

    func read(_ key: [UInt8]) throws(ConsulFault) {
        guard FencedPath(request.path) == nil else {
            throw ConsulFault(.methodNotAllowed, "method GET not allowed; read the key with GET /v1/kv/KEY")
        }
        if endpoint.server.access.settings.listsNeedRight,
            request.query.contains("keys") || request.query.contains("recurse")
        {
            try store.read { try $0.demand(.list, key) }
        }
        if request.query.contains("keys") {
            let separator =
                (request.query.values("separator") + request.query.values("seperator")).first ?? ""
            let isBlocking: Bool = try ReadOptions(request.query).index > 0
            return try queryRunner.find { [isPretty = request.isPretty] reader, _ in
                try Self.names(
                    below: key, Array(separator.utf8), isBlocking: isBlocking, isPretty: isPretty, in: reader)
            }
        }
        if request.query.contains("recurse") {
            let known =
                request.query.contains("changes")
                ? request.query.values("index").first.flatMap { Int64($0) } : nil
            return try queryRunner.find { [isPretty = request.isPretty] reader, allowance in
                // Of what was deleted earlier nobody can say that it is gone: then everything is told.
                guard let known, known > 0, try known >= reader.all.forgottenDeletions() else {
                    return try Self.tree(key, isPretty: isPretty, in: reader)
                }
                return try Self.changes(below: key, since: known, in: reader, within: allowance)
            }
        }
        guard !key.isEmpty else { throw ConsulFault(.badRequest, "Missing key name") }
        let isRaw = request.query.contains("raw")
        try queryRunner.find { [isPretty = request.isPretty] reader, _ in
            let watched = CatalogKind.key.name(key)
            try reader.demand(.read, key)
            guard let row: KeyRow = try reader.all.row(key, of: .keys).map(KeyRow.init) else {
                return try Self.absence(of: watched, changed: try reader.all.deletion(of: key), in: reader)
            }
            return Finding(
                answer: isRaw
                    ? Self.raw([UInt8](row.value)) : try Self.list(key, row, isPretty: isPretty, in: reader),
                index: row.modified, changed: row.modified, watched: watched)
        }
    }

    private static func list(_ key: [UInt8], _ row: KeyRow, isPretty: Bool, in reader: SeenCatalog) throws
        -> ConsulAnswer
    {
        let list = ListResponse(within: reader.budget)
        try key.withUnsafeBytes { try list.next().key($0, row) }
        return try list.answer(isPretty: isPretty)
    }

    private static func raw(_ value: [UInt8]) -> ConsulAnswer {
        ConsulAnswer(
            body: .raw(value),
            headers: [("Content-Security-Policy", "sandbox"), ("X-Content-Type-Options", "nosniff")])
    }

    /// What is not there has the index of whatever changed last.
    private static func absence(
        of watched: KeyRange, changed: Int64, _ answer: ConsulAnswer = .nothingThere, in reader: SeenCatalog
    ) throws -> Finding {
        Finding(answer: answer, index: try reader.all.keysIndex(), changed: changed, watched: watched)
    }

    private static func tree(_ prefix: [UInt8], isPretty: Bool, in reader: SeenCatalog) throws -> Finding {
        let list = ListResponse(within: reader.budget)
        var latest: Int64 = 0
        try reader.visitRows(below: prefix, latest: &latest) { try list.next().key($0, $1) }
        return try finding(
            list.isEmpty ? .nothingThere : try list.answer(isPretty: isPretty), below: prefix, latest,
            in: reader)
    }

    /// - Parameter modified: when a key below the prefix was last written; 0 if there is none.
    private static func finding(
        _ answer: ConsulAnswer, below prefix: [UInt8], _ modified: Int64, in reader: SeenCatalog
    ) throws -> Finding {
        var latest: Int64 = max(modified, try reader.all.forgottenDeletions())
        try reader.visitDeletions(below: prefix, within: nil, latest: &latest)
        let watched: KeyRange = CatalogKind.key.range(of: prefix)
        guard modified > 0 else { return try absence(of: watched, changed: latest, answer, in: reader) }
        return Finding(answer: answer, index: latest, changed: latest, watched: watched)
    }

    private static func changes(
        below prefix: [UInt8], since known: Int64, in reader: SeenCatalog, within allowance: WorkAllowance?
    ) throws -> Finding {
        var entries: [(key: [UInt8], json: JSONValue)] = []
        var latest: Int64 = try reader.all.forgottenDeletions()
        try reader.visitTree(prefix, within: allowance, latest: &latest) { key, record in
            if record.modified > known { entries.append((key, json(key, record))) }
        }
        try reader.visitDeletions(below: prefix, within: allowance, latest: &latest) {
            key, revision, lockIndex in
            guard revision > known else { return }
            entries.append(
                (
                    key,
                    .object([
                        "LockIndex": .number(lockIndex), "Key": text(key), "Flags": .number(0),
                        "Value": .null,
                        "CreateIndex": .number(0), "ModifyIndex": .number(revision), "Deleted": .flag(true),
                    ])
                ))
        }
        entries.sort { $0.key.lexicographicallyPrecedes($1.key) }
        var answer = ConsulAnswer.json(.list(entries.map(\.json)))
        answer.headers.append(("X-Consul-Changes-Since", "\(known)"))
        return Finding(
            answer: answer, index: max(latest, 1), changed: latest, watched: CatalogKind.key.range(of: prefix)
        )
    }

    private static func names(
        below prefix: [UInt8], _ separator: [UInt8], isBlocking: Bool, isPretty: Bool, in reader: SeenCatalog
    ) throws -> Finding {
        let list = ListResponse(within: reader.budget)
        var listing = KeyListing(prefix: prefix, separator: separator, readsEveryKey: isBlocking)
        try listing.visitNames(in: reader) { try list.next().text($0) }
        let answer: ConsulAnswer =
            list.isEmpty && !prefix.isEmpty ? .nothingThere : try list.answer(isPretty: isPretty)
        guard listing.hasLargeFolder else {
            return try finding(answer, below: prefix, listing.latest, in: reader)
        }
        // Without reading every key, only the index of the last change to any key is known. A blocking query reports
        // the same, so that a client's index never falls, but it ends only for a change below the prefix.
        let index: Int64 = try reader.all.keysIndex()
        let changed: Int64 =
            isBlocking ? try finding(answer, below: prefix, listing.latest, in: reader).changed : index
        return Finding(
            answer: answer, index: index, changed: changed, watched: CatalogKind.key.range(of: prefix))
    }

    private static func text(_ key: [UInt8]) -> JSONValue { .text(String(decoding: key, as: UTF8.self)) }

    /// - Parameter value: what is told of it; an empty one is null.
    static func json(_ key: [UInt8], _ record: CatalogKey, showsValue: Bool = true) -> JSONValue {
        var members: [JSONValue.Member] = [
            .init(name: "LockIndex", value: .number(record.lockIndex)), .init(name: "Key", value: text(key)),
            .init(name: "Flags", value: .number(record.flags)),
            .init(name: "Value", value: showsValue && !record.value.isEmpty ? .bytes(record.value) : .null),
        ]
        if let session = record.session {
            members.append(.init(name: "Session", value: .text("\(session)")))
        }
        members.append(.init(name: "CreateIndex", value: .number(record.created)))
        members.append(.init(name: "ModifyIndex", value: .number(record.modified)))
        return .members(members)
    }
}
