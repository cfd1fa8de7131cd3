import Coordination

/// The state of the store from which an undo is planned. It stays open while the undo writes, so the change journal cannot
/// trim the values that are still to come back.
///
/// One task uses it, and does all reading in the server's pool for scans, a batch at a time.
final class UndoView: @unchecked Sendable {
    private static let batchItems: Int = 4096
    private static let batchBytes: Int = 4 << 20

    private let server: AdminServer
    private let view: any OrderedView
    private var plan: UndoPlan?

    init(of server: AdminServer) throws { (self.server, view) = (server, try server.service.openView()) }

    func close() {
        plan = nil
        view.close()
    }

    func revision() async throws -> Int64 {
        try await server.runScan { try LedgerReader(self.view).revision() }
    }

    /// Ends the previous plan.
    func begin(_ request: UndoRequest) async throws -> UndoReport {
        try await server.runScan { [self] in
            plan = try request.plan(in: view)
            return try UndoReport(request, in: view)
        }
    }

    /// Returns the next steps, and nil after the last. Skipped keys and warnings go into the report.
    func nextSteps(reportingTo report: inout UndoReport) async throws -> [UndoPlan.Step]? {
        guard !Task.isCancelled else { throw AdminFailure.conflict("the client has disconnected") }
        let items: [UndoPlan.Item] = try await server.runScan { [self] in
            var (items, bytes): ([UndoPlan.Item], Int) = ([], 0)
            while items.count < Self.batchItems, bytes < Self.batchBytes,
                let item: UndoPlan.Item = try plan?.next()
            {
                items.append(item)
                switch item {
                case .step(let step): bytes += step.bytes
                case .skipped(let key, _): bytes += key.count
                }
            }
            return items
        }
        guard !items.isEmpty else {
            for warning in plan?.warnings ?? [] { report.warn(warning) }
            return nil
        }
        var steps: [UndoPlan.Step] = []
        for item in items {
            switch item {
            case .step(let step): steps.append(step)
            case .skipped(let key, let reason): report.skip(key, because: reason)
            }
        }
        return steps
    }
}
