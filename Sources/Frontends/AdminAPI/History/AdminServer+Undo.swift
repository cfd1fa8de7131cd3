import Coordination
import TextForms

/// Who asks for an undo, and for which keys.
struct UndoCall: Sendable {
    let arguments: AdminArguments
    /// The parameter `key`, which the admin API and the console encode differently.
    let key: [UInt8]?
    /// Nil for an administrator.
    var viewer: Viewer?
}

extension UndoCall {
    init(_ arguments: AdminArguments) {
        self.init(arguments: arguments, key: arguments["key"].map { Array($0.utf8) })
    }
}

extension AdminServer {
    static let undoParameters: [String] = [
        "api", "prefix", "key", "revision", "time", "only-revision", "until", "until-time", "deleted-only",
        "limit",
    ]
    /// Each holds a view of the store and a page of keys.
    private static let maxUndos: Int = 4

    /// Changes nothing. An API that cannot return to the revision has an error in place of its counts.
    func previewUndo(_ call: UndoCall) async throws -> JSONValue {
        let requests: [UndoRequest] = try await undoRequests(call)
        return try await withUndoView(for: call.viewer) { (view: UndoView) in
            var results: [AdminUndoPreview.API] = []
            for request in requests {
                do {
                    results.append(.planned(try await preview(request, in: view).message))
                } catch let failure as AdminFailure where requests.count > 1 && failure.status == 409 {
                    results.append(.refused(.init(api: request.api.rawValue, error: failure.message)))
                }
            }
            return AdminUndoPreview(
                revision: Int(requests[0].revision), previewed: Int(try await view.revision()), apis: results,
                until: requests[0].isBounded ? Int(requests[0].previewedRevision) : nil
            ).json
        }
    }

    private func preview(_ request: UndoRequest, in view: UndoView) async throws -> UndoReport {
        var report: UndoReport = try await view.begin(request)
        var (written, replaced): (Int, Int) = (0, 0)
        while let steps: [UndoPlan.Step] = try await view.nextSteps(reportingTo: &report) {
            for step in steps {
                report.count(step)
                (written, replaced) = (written + step.bytes, replaced + step.replacedBytes)
            }
        }
        let (historyBytes, quota): (Int, Int) = (host.configuration.historyBytes, service.limits.quotaBytes)
        if replaced > historyBytes / 2 {
            report.warn(
                "It replaces \(byteSize(replaced)) of values, and the change history holds \(byteSize(historyBytes)), so you may be "
                    + "unable to take it back. Take a backup first.")
        }
        if quota > 0, case let room = max(0, quota - service.status.storeBytesInUse), written > room {
            report.warn(
                "It writes \(byteSize(written)), and the storage quota leaves room for \(byteSize(room)), so it may stop halfway. "
                    + "Raise --quota-backend-bytes first.")
        }
        return report
    }

    func undo(_ call: UndoCall) async throws -> JSONValue {
        _ = try call.arguments.required("api")
        let request: UndoRequest = try await undoRequests(call)[0]
        guard request.api == .chubby else { return try await undoHere(request) }
        // Only this member knows whether its history has told the revision exactly.
        if request.isFromTime { try await scan { _ = try request.plan(in: $0) } }
        // Only the master can invalidate the caches of Chubby's clients.
        let result: JSONValue = try await perform(.undo(request), on: try leader())
        try await self.call(.linearizableRead)
        return result
    }

    func undoHere(_ request: UndoRequest) async throws -> JSONValue {
        try await call(.linearizableRead)
        return try await withUndoView(for: request.viewer) { (view: UndoView) in
            var run = UndoRun(of: request, on: self, report: try await view.begin(request))
            do {
                while let steps: [UndoPlan.Step] = try await view.nextSteps(reportingTo: &run.report) {
                    try await run.apply(steps)
                }
            } catch {
                let failure = AdminFailure(error)
                throw AdminFailure(
                    status: failure.status,
                    "the undo stopped after \(run.report.written) changes: \(failure.message). To continue, run it again"
                        + (request.isSingleRevision ? "" : " with revision \(request.revision)"))
            }
            await run.finish()
            return run.report.message.json
        }
    }

    /// The last place is kept for administrators.
    private func withUndoView(for viewer: Viewer?, _ body: (UndoView) async throws -> JSONValue) async throws
        -> JSONValue
    {
        let count: Int = runningUndos.add(1, ordering: .relaxed).newValue
        defer { runningUndos.subtract(1, ordering: .relaxed) }
        guard count <= Self.maxUndos - (viewer == nil ? 0 : 1) else {
            throw AdminFailure(status: 429, "too many undos or previews are in progress; try again")
        }
        let view = try UndoView(of: self)
        defer { view.close() }
        return try await body(view)
    }

    /// One for each selected API that the caller may use; never none.
    private func undoRequests(_ call: UndoCall) async throws -> [UndoRequest] {
        let arguments: AdminArguments = call.arguments
        let apis: [DataAPI] = try DataAPI.selected(by: arguments).filter { call.viewer?.mayUse($0) ?? true }
        guard !apis.isEmpty else { throw AdminFailure.denied("your login gives no access to this API") }
        let single: Int? = try arguments.integer("only-revision", in: 2...Int.max)
        guard
            let name: [UInt8] = call.key ?? arguments["prefix"].map({ Array($0.utf8) })
                ?? single.map({ _ in [] }),
            call.key == nil || arguments["prefix"] == nil
        else { throw AdminFailure.invalid("give either the parameter prefix or the parameter key") }
        guard ["revision", "time", "only-revision"].count(where: { arguments[$0] != nil }) == 1 else {
            throw AdminFailure.invalid("give one of the parameters revision, time and only-revision")
        }
        let previewed: Int = try arguments.integer("previewed", in: 1...Int.max) ?? .max
        let limit: Int = try arguments.integer("limit", in: 1...10_000) ?? 10
        let restoresOnlyDeleted: Bool = try arguments.flag("deleted-only")
        let time: Int? = try arguments.integer("time", in: 0...Int.max)
        var revision = Int64(try single.map { $0 - 1 } ?? arguments.integer("revision", in: 1...Int.max) ?? 0)
        try await self.call(.linearizableRead)
        if let time { revision = try await self.revision(atUnixMilliseconds: Int64(time)) }
        var until: Int64? = try arguments.integer("until", in: 1...Int.max).map { Int64($0) }
        if let end: Int = try arguments.integer("until-time", in: 0...Int.max) {
            until = min(until ?? .max, try await self.revision(atUnixMilliseconds: Int64(end)))
        }
        guard until ?? .max >= revision else {
            throw AdminFailure.invalid("the end of the period is before its start")
        }
        return apis.map { (api: DataAPI) in
            var request = UndoRequest(
                api: api, name: name, revision: revision, limit: limit, client: arguments.client)
            (request.isExactKey, request.isSingleRevision, request.isFromTime) = (
                call.key != nil, single != nil, time != nil
            )
            (request.previewedRevision, request.restoresOnlyDeleted) = (
                min(Int64(previewed), until ?? .max), restoresOnlyDeleted
            )
            request.isBounded = until != nil
            request.viewer = call.viewer
            return request
        }
    }

    private func revision(atUnixMilliseconds time: Int64) async throws -> Int64 {
        guard time / 1000 <= host.configuration.unixSeconds + 1 else {
            throw AdminFailure.invalid("\(utcTime(time)) is in the future by the member's clock")
        }
        return try await scan { (view: any OrderedReader) in
            let journal = JournalReader(view)
            let longest: JournalReader.Coverage? = try journal.reaches(of: DataAPI.allCases.map(\.space)).map(
                \.changes
            )
            .min { $0.after < $1.after }
            guard let revision: Int64 = try journal.revision(atUnixMilliseconds: time) else {
                let since: String = longest?.unixMilliseconds.map { " (\(utcTime($0)))" } ?? ""
                throw AdminFailure.conflict(
                    "this member's change history starts at revision \(longest?.after ?? 0)\(since), so it cannot tell the revision at "
                        + utcTime(time))
            }
            // A mistyped year would delete everything below the prefix.
            if revision == 1, let first: Int64 = longest?.unixMilliseconds, time < first {
                throw AdminFailure.conflict(
                    "\(utcTime(time)) is before the cluster's start at \(utcTime(first)); to return to the empty store, name revision 1"
                )
            }
            return revision
        }
    }
}
