import Coordination
import NIOCore

/// Everything that an answer to an operator is made of.
struct ServerReport: Sendable {
    enum Role: String, Sendable {
        case leader, follower, observer, standalone
        case readOnly = "read-only"
    }

    var status: ServiceStatus
    var metrics: [ServiceMetric] = []
    /// Whether reads are served without a leader.
    var isReadOnly = false
    /// The servers in the operator's file.
    var file: [EnsembleServer] = []
    var clients = EndpointReport()
    var store = StoreReport()
    /// Connections that were one too many of their address.
    var refusedConnections: Int64 = 0
    /// On the clock of `TrafficRecord`.
    var now = TrafficRecord.clock

    /// Without a leader nobody is served, or only who reads.
    var isServing: Bool { (status.leaderID != 0 || isReadOnly) && !status.isReadOnly(.tree) }

    /// Under the NOSPACE alarm, clients can only read and delete.
    var refusesWrites: Bool { isReadOnly || status.alarms.contains { $0.kind == .noSpace } }

    var role: Role {
        if isReadOnly { return .readOnly }
        if !status.isEnsemble(file: file) { return .standalone }
        if status.isLearner { return .observer }
        return status.leaderID == status.memberID ? .leader : .follower
    }

    /// Other members with which this process is connected.
    var connectedMembers: [ServiceMember] {
        status.members.filter { status.reachedMembers.contains($0.id) }
    }

    /// Whether this process says when sessions end.
    var countsSessions: Bool { role == .leader || role == .standalone }

    /// As Apache's servers count: the root twice.
    var nodeCount: Int64 { store.nodeCount + 1 }
}

extension ZooKeeperServer {
    /// Asks all event loops, and the store where it has to; the answer comes on `eventLoop`. Fails when the store cannot
    /// be read.
    ///
    /// - Parameter needsService: nobody is asked while there is no leader, as there is nothing to say then.
    func report(
        _ wanted: ReportScope, needsService: Bool = true, on eventLoop: any EventLoop
    ) -> EventLoopFuture<ServerReport> {
        let (status, metrics, isReadOnly) = (service.status, service.metrics, isReadOnly)
        // The leader alone counts the time of sessions, and says so at once.
        let isAsked = status.leaderID == status.memberID && wanted.contains(.sessions)
        let scope =
            status.leaderID == 0 && !isReadOnly && needsService
            ? [] : isAsked ? wanted.union(.expiry) : wanted
        let (refused, file) = (addresses.refusals, settings.servers)
        let clients = EventLoopFuture.whenAllSucceed(
            allEndpoints.map { endpoint in endpoint.eventLoop.submit { endpoint.report(scope) } },
            on: eventLoop)
        return storeReport(scope, on: eventLoop).and(clients).map { store, clients in
            var report = ServerReport(
                status: status, metrics: metrics, isReadOnly: isReadOnly, file: file, store: store,
                refusedConnections: refused)
            for part in clients { report.clients.merge(part) }
            return report
        }
    }

    private func storeReport(
        _ scope: ReportScope, on eventLoop: any EventLoop
    ) -> EventLoopFuture<StoreReport> {
        guard !scope.isDisjoint(with: [.tree, .sessions, .directories, .configuration]) else {
            return eventLoop.makeSucceededFuture(StoreReport())
        }
        let promise = eventLoop.makePromise(of: StoreReport.self)
        // Operators are answered one after the other.
        reads.submit(for: ObjectIdentifier(operators)) { [self] in
            promise.completeWith(Result { try StoreReport(scope, service, operators.installation) })
        }
        guard scope.contains(.expiry) else { return promise.futureResult }
        return promise.futureResult.flatMap { [self] store in
            LeaseInquiry.remaining(of: store.sessions.map(\.lease), service, on: eventLoop).map {
                seconds in
                var store = store
                let now = TrafficRecord.clock
                for (index, seconds) in seconds.enumerated() {
                    store.sessions[index].end = seconds.map { now + 1000 * $0 }
                }
                return store
            }
        }
    }

    /// Done once all event loops have carried it out.
    func onEndpoints(
        _ body: @escaping @Sendable (ZooKeeperEndpoint) -> Void, on eventLoop: any EventLoop
    ) -> EventLoopFuture<Void> {
        EventLoopFuture.andAllSucceed(
            allEndpoints.map { endpoint in endpoint.eventLoop.submit { body(endpoint) } }, on: eventLoop)
    }
}
