import CommandSupport
import ConsulDialect
import NIOCore

/// Keeps a client agent's node registered and alive, as the responses to its heartbeats require. Used on the agent's
/// event loop only.
///
/// Normally the leader watches the heartbeats, and nothing is written. An agent that reaches a follower but not the
/// leader gives its `serfHealth` check a TTL instead, and renews that through the follower.
final class NodeRegistration: @unchecked Sendable {
    /// Longer than an election, and shorter than the time after which the leader marks the node as failed.
    private static let leaderSilence: TimeAmount = .milliseconds(3900)

    private let node: NodeIdentity
    private let directory: ServerDirectory
    private let agent: LocalAgent
    private let log: AgentLog
    private var lastLeaderResponse: NIODeadline = .distantPast
    private var request: EventLoopFuture<Void>?
    private var isRegistered: Bool = false
    private var complaint: String?
    private var hasStarted: Bool = false
    private let firstAttempt: EventLoopPromise<Void>

    init(_ node: NodeIdentity, _ directory: ServerDirectory, _ agent: LocalAgent, log: AgentLog) {
        (self.node, self.directory, self.agent, self.log) = (node, directory, agent, log)
        firstAttempt = directory.loop.makePromise()
    }

    /// Completes when the first round of heartbeats and the writes that follow from it are over.
    var started: EventLoopFuture<Void> { firstAttempt.futureResult }

    func onReport(_ report: HeartbeatReport, from server: RemoteServer) {
        guard report.isLeader else { return }
        lastLeaderResponse = .now()
        act(on: report, from: server, isTimed: false)
    }

    func onRound() {
        if directory.learned != agent.knownServers, !directory.learned.isEmpty {
            agent.knownServers = directory.learned
        }
        agent.knownCluster = directory.pin.nonce
        let usable: [RemoteServer] = directory.candidates.filter(\.isUsable)
        // A report that is still awaited is left from an earlier round.
        let follower: RemoteServer? = usable.first { !$0.isAwaitingResponse }
        if lastLeaderResponse + Self.leaderSilence > .now() {
            // The leader's response has been handled.
        } else if let follower, let report: HeartbeatReport = follower.report {
            act(on: report, from: follower, isTimed: true)
        }
        if usable.isEmpty { agent.observe(canWrite: false, index: nil) }
        (request ?? directory.loop.makeSucceededVoidFuture()).flatMap { [agent] in
            self.hasStarted ? self.directory.loop.makeSucceededVoidFuture() : agent.synchronize()
        }.whenComplete { [self] _ in
            hasStarted = true
            firstAttempt.succeed()
        }
    }

    private func act(on report: HeartbeatReport, from server: RemoteServer, isTimed: Bool) {
        guard report.node != .refused else { return fail(report.reason) }
        agent.decideAdoption(nodeHasID: report.nodeHasID)
        if report.node == .unregistered {
            isRegistered = false
            agent.observe(canWrite: false, index: nil)
        } else {
            succeed(index: report.nodeIndex)
        }
        guard isTimed || report.node != .watched, request == nil else { return }
        let path: String = AgentProtocolRoute.node.path + node.datacenterQuery + (isTimed ? "&timed" : "")
        let sent: EventLoopFuture<Void> = directory.send(
            ServerRequest(.PUT, path, body: node.json), to: server
        ).map { [self] _ in
            if !isRegistered { succeed(index: 0) }
        }.recover { [self] in if !isRegistered { fail(ServerFailure($0).reason) } }
        request = sent
        sent.whenComplete { [self] _ in request = nil }
    }

    private func succeed(index: Int64) {
        agent.observe(canWrite: true, index: index)
        guard !isRegistered else { return }
        (isRegistered, complaint) = (true, nil)
        agent.synchronize().whenComplete { [log, node] _ in
            Supervisor.tell(.ready)
            log.info("registered this machine as node \(node.name)")
        }
    }

    private func fail(_ reason: String) {
        isRegistered = false
        agent.observe(canWrite: false, index: nil)
        if reason != complaint { log.warn("cannot register node \(node.name); retrying: \(reason)") }
        complaint = reason
    }

    /// Tells the servers that the agent stops. It never fails, and takes a few seconds at most.
    ///
    /// - Parameter keepsNode: marks the node as failed instead of removing it.
    func leave(keepsNode: Bool) -> EventLoopFuture<Void> {
        let loop: any EventLoop = directory.loop
        directory.stopHeartbeats()
        let done: EventLoopPromise<Void> = loop.makePromise()
        loop.scheduleTask(in: .seconds(5)) { done.fail(ServerFailure("no server has responded")) }
        var farewell = ServerRequest(
            .PUT, AgentProtocolRoute.leave.path + (keepsNode ? "?keep" : ""), body: node.json)
        farewell.timeout = .seconds(2)
        loop.makeFutureWithTask { [self, request, isRegistered, farewell] in
            // A write that is still under way must not register the node again.
            try? await request?.get()
            try? await agent.synchronize().get()
            await agent.stop()
            guard isRegistered else { return }
            var failure: any Error = ServerFailure.noServers
            for server in try await loop.submit({ [self] in directory.candidates.filter(\.isUsable) }).get() {
                do {
                    _ = try await loop.flatSubmit { [self] in directory.send(farewell, to: server) }.get()
                    return
                } catch { failure = error }
            }
            throw failure
        }.cascade(to: done)
        return done.futureResult.recover { [log] in
            log.warn(
                "cannot tell the servers that this agent stops, so they will mark its node as failed: \(ServerFailure($0).reason)"
            )
        }
    }
}
