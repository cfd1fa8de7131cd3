import CommandSupport
import ConsulCLI
import ConsulDialect
import NIOCore
import NIOPosix
import Synchronization

/// Keeps the machine of an agent without data among the nodes, and runs its checks. It speaks as any client does, by way of
/// the agent itself.
final class AgentNode: Sendable {
    /// For how long a node whose agent is not heard counts as there.
    static let timeToLive = "10s"
    private static let secondsBetweenSigns: Int64 = 3

    let plan: AgentPlan
    private let claim: NodeClaim
    /// Set when a snapshot of Consul has replaced this agent's node and its heartbeat check.
    private let wasReplaced: Atomic<Bool> = Atomic(false)
    /// When a server last acknowledged a heartbeat.
    private let lastHeartbeat: Mutex<NIODeadline> = Mutex(.now())
    private let caller: ConsulCaller
    /// Registers the services and checks of the configuration, and returns after the first attempt.
    private let registerServices: @Sendable () -> Void
    private let runner: CheckRunner
    private let threads = NIOThreadPool(numberOfThreads: 4)
    private let notice: @Sendable (String) -> Void

    init(
        _ plan: AgentPlan, by caller: ConsulCaller, as marks: RequestRelay.Marks,
        notice: @escaping @Sendable (String) -> Void, registerServices: @escaping @Sendable () -> Void
    ) {
        (self.plan, self.caller, self.notice) = (plan, caller, notice)
        self.registerServices = registerServices
        claim = marks.claim
        let threads = threads
        runner = CheckRunner(on: MultiThreadedEventLoopGroup.singleton.next(), programs: marks.programs) {
            finding in
            // What is not told now is found again.
            threads.submit { _ in try? Self.tell(finding, by: caller) }
        }
    }

    func begin(choosingFrom choice: ServerChoice) {
        if choice.servers.count > 1 { failOverWhenOverdue(choice) }
        threads.start()
        threads.submit { _ in self.stay() }
        threads.submit { _ in self.followChecks() }
        runner.begin()
    }

    /// Says that the agent ends, so that nobody has to wait for it to be missed.
    func leave() {
        _ = try? caller.ask("agent/check/fail/\(RemoteAgent.check)", .PUT, [("note", "Agent has left")])
    }

    // MARK: The node

    /// A frozen server still accepts connections, so only an overdue heartbeat shows that it has failed.
    private func failOverWhenOverdue(_ choice: ServerChoice) {
        let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let overdue: TimeAmount = .seconds(Self.secondsBetweenSigns) + .milliseconds(500)
        loop.scheduleRepeatedAsyncTask(initialDelay: overdue, delay: .milliseconds(500)) { [self] _ in
            guard lastHeartbeat.withLock({ $0 }) + overdue < .now() else {
                return loop.makeSucceededVoidFuture()
            }
            return choice.failOver(on: loop).map { [notice] server in
                guard let server else { return }
                notice(
                    "switched to \(server.url.text), because the previous server is silent or has no leader")
            }
        }
    }

    private func stay() {
        var (isThere, complaint) = (false, "")
        while true {
            do {
                if !wasReplaced.exchange(false, ordering: .relaxed), isThere {
                    _ = try caller.ask(
                        "agent/check/pass/\(RemoteAgent.check)", .PUT, [("note", "Agent alive and reachable")]
                    )
                } else {
                    try register()
                    isThere = true
                    Supervisor.tell(.ready)
                    notice("registered this machine as node \(plan.node)")
                }
                complaint = ""
                lastHeartbeat.withLock { $0 = .now() }
            } catch {
                // It may have been removed, or be another cluster's now.
                isThere = false
                let reason = (error as? UsageError)?.message ?? "\(error)"
                if reason != complaint {
                    notice("cannot register node \(plan.node) or send its heartbeat; retrying: \(reason)")
                }
                complaint = reason
            }
            ConsulCaller.pause(seconds: isThere ? Self.secondsBetweenSigns : 1)
        }
    }

    /// Throws if the node's heartbeats come from another address. A failed node's name is free again.
    private func claimName() throws {
        let name: String = ConsulCaller.escaped(plan.node, keeping: "")
        let owner: String = try caller.json("catalog/node/\(name)")["Node"]?.string("Address") ?? ""
        let isTaken: Bool =
            try !owner.isEmpty && owner != plan.address
            && caller.json("health/node/\(name)").elements.contains {
                $0.string("CheckID") == RemoteAgent.check && $0.string("Type") == "ttl"
                    && $0.string("Status") == "passing"
            }
        claim.conflict =
            isTaken
            ? "the node name \(plan.node) is in use by the agent at \(owner); choose another name" : nil
        if let conflict: String = claim.conflict { throw UsageError(message: conflict) }
    }

    private func register() throws {
        try claimName()
        let meta: [JSONValue.Member] = plan.nodeMeta.map { .init(name: $0.key, value: .text($0.value)) }
        let node = JSONValue.object([
            "Node": .text(plan.node), "Address": .text(plan.address),
            "NodeMeta": meta.isEmpty ? .null : .members(meta),
            "TaggedAddresses": .object(["lan": .text(plan.address), "wan": .text(plan.address)]),
        ])
        // The servers refuse an agent that is configured for another datacenter.
        _ = try caller.ask(
            "catalog/register", .PUT, plan.datacenter.map { [("dc", $0)] } ?? [], body: node.encoded())
        let check = JSONValue.object([
            "CheckID": .text(RemoteAgent.check), "Name": .text("Serf Health Status"),
            "TTL": .text(Self.timeToLive),
            "Status": .text("passing"),
        ])
        _ = try caller.ask("agent/check/register", .PUT, body: check.encoded())
        registerServices()
    }

    // MARK: Its checks

    private func followChecks() {
        var index = "0"
        let node = ConsulCaller.escaped(plan.node, keeping: "")
        while true {
            do {
                let wait = index == "0" ? [] : [("index", index), ("wait", "300s")]
                let health: ConsulCaller.Reply = try caller.ask("health/node/\(node)", .GET, wait)
                index = health.index
                for check: JSONValue in try JSONReader.value(in: health.body).elements
                where check.string("CheckID") == RemoteAgent.check && check.string("Type") != "ttl" {
                    wasReplaced.store(true, ordering: .relaxed)
                }
                try runner.update(try caller.ask("agent/checks", .GET, [("probes", "")]).body)
            } catch {
                index = "0"
                ConsulCaller.pause(seconds: 1)
            }
        }
    }

    private static func tell(_ finding: CheckRunner.Finding, by caller: ConsulCaller) throws {
        switch finding {
        case .status(let check, let status, let output):
            let update = JSONValue.object(["Status": .text(status), "Output": .text(output)])
            _ = try caller.ask(
                "agent/check/update/\(ConsulCaller.escaped(check, keeping: ""))", .PUT, body: update.encoded()
            )
        case .ended(let service):
            _ = try caller.ask(
                "agent/service/deregister/\(ConsulCaller.escaped(service, keeping: ""))", .PUT)
        }
    }
}
