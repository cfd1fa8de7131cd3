import Coordination
import Endpoints

/// Reads the store once, with the caller's permissions and within the budget of the running handler.
/// `QueryRunner` makes the reads that can block.
struct CallerStore: CallScoped {
    /// Returns the response, or nil if it has started another step that will respond.
    typealias Inspection = (SeenCatalog) throws -> ConsulAnswer?

    let call: ConsulCall

    /// The state in `view` as the caller may see it.
    func seen(_ view: any OrderedReader, within budget: RequestBudget, recordingTo reads: ReadSet? = nil)
        throws -> SeenCatalog
    {
        let seen: SeenCatalog = try caller.catalog(
            in: view, endpoint.server.access, within: budget, recordingTo: reads)
        // A write has one handler at a time, so no other thread uses the property.
        if request.method != .GET, !seen.rights.isUnlimited { call.caller.accessor = seen.rights.accessor }
        return seen
    }

    /// Reads what this member has applied, without waiting. With ACLs, a write takes effect only if that is still the same.
    func read<R>(_ body: (SeenCatalog) throws -> R) throws(ConsulFault) -> R {
        try read(recordingTo: call.preconditions.reads, body)
    }

    /// As `read`, for data that decides no permission and that other writes may change all the time.
    func peek<R>(_ body: (SeenCatalog) throws -> R) throws(ConsulFault) -> R {
        try read(recordingTo: nil, body)
    }

    private func read<R>(recordingTo reads: ReadSet?, _ body: (SeenCatalog) throws -> R) throws(ConsulFault)
        -> R
    {
        let budget: RequestBudget = runner.budget ?? .unlimited
        do {
            if let view = runner.view { return try body(try seen(view, within: budget, recordingTo: reads)) }
            return try endpoint.service.read { try body(try seen($0, within: budget, recordingTo: reads)) }
        } catch let fault as ConsulFault {
            throw fault
        } catch is WorkAllowance.Spent {
            throw HandlerRunner.overBudget
        } catch {
            endpoint.service.note(failedReading: error)
            throw ConsulFault("the store cannot be read")
        }
    }

    /// The caller's current permissions.
    func rights() throws(ConsulFault) -> AccessRights {
        guard endpoint.server.access.settings.isOn else { return .unlimited }
        return try read(\.rights)
    }

    /// The caller's label, with the accessor ID of its token if the token exists.
    func identifiedCaller() -> ClientLabel {
        if caller.accessor.isEmpty, let rights: AccessRights = try? rights() {
            call.caller.accessor = rights.accessor
        }
        return caller.label(at: endpoint.server)
    }

    /// Reads what this member has applied, in the event loop's next view.
    func inspect(_ body: @escaping Inspection) {
        runner.perform { [self] in
            call.inspection = body
            endpoint.awaitView(call)
        }
    }

    /// As `inspect`, once this member has applied every write that was acknowledged before the call.
    func inspectLinearizably(_ body: @escaping Inspection) {
        runner.perform { [self] in
            call.inspection = body
            endpoint.submit(.linearizableRead, for: call, tag: ConsulCall.readTag)
        }
    }

    /// For a query that cannot block: `inspectLinearizably`, unless the client accepts a stale response.
    func inspectAsRequested(_ body: @escaping Inspection) throws(ConsulFault) {
        if try ReadOptions(request.query).isStale { inspect(body) } else { inspectLinearizably(body) }
    }
}
