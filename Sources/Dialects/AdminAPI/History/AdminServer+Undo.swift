import Coordination

/// The parameters of an undo, for one API.
struct UndoRequest: Equatable, Sendable {
    let api: DataAPI
    let prefix: String
    let revision: Int64
    let previewedRevision: Int64
    let restoresOnlyDeleted: Bool
    /// How many keys the response lists.
    let limit: Int
    let client: ClientLabel

    var json: AdminJSON {
        [
            "api": api.rawValue, "prefix": prefix, "revision": Int(revision),
            "previewed": Int(previewedRevision),
            "deletedOnly": restoresOnlyDeleted, "limit": limit, "address": client.address,
            "principal": client.principal,
        ]
    }

    /// Nil if no key of the API can start with the prefix.
    func plan(in view: any OrderedReader) throws -> UndoPlan? {
        guard let stored: [UInt8] = try api.storedPrefix(Array(prefix.utf8), in: view) else { return nil }
        var request = UndoPlan.Request(prefix: stored, revision: revision)
        (request.previewedRevision, request.restoresOnlyDeleted) = (previewedRevision, restoresOnlyDeleted)
        do { return try UndoPlan(request, of: api.space, in: view) } catch let failure as UndoPlan.Failure {
            switch failure {
            case .futureRevision(let current):
                throw AdminFailure.invalid(
                    "revision \(revision) is in the future; the current revision is \(current)")
            case .tooLarge:
                throw AdminFailure.conflict(
                    "the changes exceed \(byteSize(request.maxBytes)); undo them with several longer prefixes"
                )
            case .historyStarts(let start):
                guard try mayHaveChanged(stored, in: view) else { return nil }
                let source: String =
                    api == .etcd
                    ? "etcd's history is compacted up to" : "this member's change history starts at"
                throw AdminFailure.conflict(
                    "\(source) revision \(start), so undo cannot return to revision \(revision). Restore a backup into another "
                        + "cluster, and copy the data from there")
            }
        }
    }

    private func mayHaveChanged(_ stored: [UInt8], in view: any OrderedReader) throws -> Bool {
        guard api == .etcd else { return try StorageUsage.markedAccountsInUse(in: view).contains(api.space) }
        var isPossible: Bool = false
        try JournalReader(view).visit(
            after: revision, onGap: { _ in isPossible = true },
            { if $0.space == api.space, $0.key.starts(with: stored) { isPossible = true } })
        return isPossible
    }
}

extension UndoRequest {
    init?(_ json: AdminJSON) {
        guard let api: DataAPI = json["api"].text.flatMap(DataAPI.init),
            let prefix: String = json["prefix"].text,
            let revision: Int = json["revision"].integer, revision > 0,
            let previewed: Int = json["previewed"].integer,
            let limit: Int = json["limit"].integer, limit > 0
        else { return nil }
        self.init(
            api: api, prefix: prefix, revision: Int64(revision), previewedRevision: Int64(previewed),
            restoresOnlyDeleted: json["deletedOnly"].isTrue, limit: limit,
            client: ClientLabel(
                address: json["address"].text ?? "", principal: (json["principal"].text ?? "").utf8))
    }
}

extension AdminServer {
    static let undoParameters: [String] = ["api", "prefix", "revision", "time", "deleted-only", "limit"]

    /// Changes nothing. An API that cannot return to the revision has an error in place of its counts.
    func previewUndo(_ arguments: AdminArguments) async throws -> AdminJSON {
        let requests: [UndoRequest] = try await undoRequests(
            arguments, for: try DataAPI.selected(by: arguments))
        let historyBytes: Int = host.configuration.historyBytes
        return try await scan { (view: any OrderedReader) in
            let results: [AdminUndoPreview.API] = try requests.map { (request: UndoRequest) in
                do {
                    let plan: UndoPlan? = try request.plan(in: view)
                    var report = try UndoReport(request, plan, in: view)
                    for step in plan?.steps ?? [] { report.count(step) }
                    if let replaced: Int = plan?.replacedBytes, replaced > historyBytes / 2 {
                        report.warnings.append(
                            "It replaces \(byteSize(replaced)) of values, and the change history holds \(byteSize(historyBytes)), so you may be unable to take it back. Take a backup first."
                        )
                    }
                    return .planned(report.message)
                } catch let failure as AdminFailure where requests.count > 1 && failure.status == 409 {
                    return .refused(.init(api: request.api.rawValue, error: failure.message))
                }
            }
            return AdminUndoPreview(
                revision: Int(requests[0].revision), previewed: Int(try LedgerReader(view).revision()),
                apis: results
            ).json
        }
    }

    func undo(_ arguments: AdminArguments) async throws -> AdminJSON {
        _ = try arguments.required("api")
        let request: UndoRequest = try await undoRequests(
            arguments, for: try DataAPI.selected(by: arguments))[0]
        guard request.api == .chubby else { return try await undoHere(request) }
        // Only the master can invalidate the caches of Chubby's clients.
        return try await perform(.undo(request), on: try leader())
    }

    func undoHere(_ request: UndoRequest) async throws -> AdminJSON {
        try await call(.linearizableRead)
        let (plan, report): (UndoPlan?, UndoReport) = try await scan { (view: any OrderedReader) in
            let plan: UndoPlan? = try request.plan(in: view)
            return (plan, try UndoReport(request, plan, in: view))
        }
        var run = UndoRun(server: self, client: request.client, report: report)
        do { try await run.apply(plan?.steps ?? []) } catch {
            let failure = AdminFailure(error)
            throw AdminFailure(
                status: failure.status,
                "the undo stopped after \(run.report.written) of \(plan?.steps.count ?? 0) changes: \(failure.message). To continue, "
                    + "run it again with revision \(request.revision)")
        }
        return run.report.message.json
    }

    private func undoRequests(_ arguments: AdminArguments, for apis: [DataAPI]) async throws -> [UndoRequest]
    {
        guard let prefix: String = arguments["prefix"] else {
            throw AdminFailure.invalid("the parameter prefix is required")
        }
        let previewed: Int = try arguments.integer("previewed", in: 1...Int.max) ?? .max
        let limit: Int = try arguments.integer("limit", in: 1...10_000) ?? 10
        let restoresOnlyDeleted: Bool = try arguments.flag("deleted-only")
        try await call(.linearizableRead)
        let revision: Int64 = try await targetRevision(arguments)
        return apis.map {
            UndoRequest(
                api: $0, prefix: prefix, revision: revision, previewedRevision: Int64(previewed),
                restoresOnlyDeleted: restoresOnlyDeleted, limit: limit, client: arguments.client)
        }
    }

    private func targetRevision(_ arguments: AdminArguments) async throws -> Int64 {
        switch (
            try arguments.integer("revision", in: 1...Int.max), try arguments.integer("time", in: 0...Int.max)
        ) {
        case (let revision?, nil): return Int64(revision)
        case (nil, let time?):
            guard time / 1000 <= host.configuration.unixSeconds + 1 else {
                throw AdminFailure.invalid("\(utcTime(Int64(time))) is in the future by the member's clock")
            }
            return try await scan { (view: any OrderedReader) in
                let journal = JournalReader(view)
                if let revision: Int64 = try journal.revision(atUnixMilliseconds: Int64(time)) {
                    // A mistyped year would delete everything below the prefix.
                    if revision == 1, let first: Int64 = try journal.coverage().unixMilliseconds, time < first
                    {
                        throw AdminFailure.conflict(
                            "\(utcTime(Int64(time))) is before the cluster's start at \(utcTime(first)); to return to the empty store, name revision 1"
                        )
                    }
                    return revision
                }
                let coverage: JournalReader.Coverage = try journal.coverage()
                let since: String = coverage.unixMilliseconds.map { " (\(utcTime($0)))" } ?? ""
                throw AdminFailure.conflict(
                    "this member's change history starts at revision \(coverage.after)\(since), so it cannot tell the revision at "
                        + utcTime(Int64(time)))
            }
        default: throw AdminFailure.invalid("give either the parameter revision or the parameter time")
        }
    }
}
