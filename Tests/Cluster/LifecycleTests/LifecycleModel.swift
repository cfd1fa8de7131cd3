import Lifecycle
import ModelChecking

/// Every way in which a bounded number of faults, starts, contacts and delays can happen to a `LifecycleWorld`.
struct LifecycleModel: Model {
    typealias Indices = LifecycleWorld.Indices

    struct Bounds: Sendable {
        /// Wipes, old copies, recoveries, forced copies, restores, stops and partitions.
        let faults: Int
        /// How often time passes.
        let waits: Int
        /// The clocks with which a new cluster may be formed.
        var clocks: [LifecycleWorld.Clock] = [.behind, .ahead, .unset]
        /// Of the cluster that runs at first.
        var origins: [LifecycleWorld.Origin] = [.bootstrap, .earlyRelease]
        /// Otherwise all faults come before the first contact, start and delay.
        var allowsLateFaults: Bool = true
    }

    struct State: Hashable, Sendable {
        var world: LifecycleWorld
        var faultsLeft: Int
    }

    enum Action: Sendable {
        case exchange(from: Int, to: Int)
        case wait
        case start(Int)
        case heal
        // The faults:
        case stop(Int)
        case isolate(Int)
        case startOldCopy(Int)
        case wipeAndJoin(Int, cluster: Int)
        case rebuild(Indices, voters: Indices, LifecycleWorld.Origin, LifecycleWorld.Clock)
        case force(Int, LifecycleWorld.Clock)
        case recover(Int, LifecycleWorld.Clock)

        var isFault: Bool {
            switch self {
            case .exchange, .wait, .start, .heal: false
            default: true
            }
        }
    }

    let bounds: Bounds
    var flaw: LifecycleFlaw?

    func initialStates() -> [State] {
        bounds.origins.flatMap { (origin: LifecycleWorld.Origin) in
            [LifecycleWorld.everyServer, .only(0)].map { (voters: Indices) in
                State(
                    world: LifecycleWorld(voters: voters, origin: origin, flaw: flaw),
                    faultsLeft: bounds.faults)
            }
        }
    }

    func addActions(in state: State, to actions: inout [Action]) {
        let world: LifecycleWorld = state.world
        for server: Int in LifecycleWorld.all {
            guard let own: LifecycleWorld.Process = world.servers[server].process else {
                if world.servers[server].disk != nil { actions.append(.start(server)) }
                continue
            }
            for other: Int in LifecycleWorld.all where other != server && world.canTalk(server, other) {
                let isStranger: Bool = world.servers[other].process?.cluster != own.cluster
                if isStranger || world.awaitsAnswer(server, from: other) {
                    actions.append(.exchange(from: server, to: other))
                }
            }
        }
        if world.periods < bounds.waits { actions.append(.wait) }
        if world.isolated != nil { actions.append(.heal) }
        guard state.faultsLeft > 0 else { return }
        for server: Int in LifecycleWorld.all { addFaults(of: server, in: world, to: &actions) }
    }

    private func addFaults(of index: Int, in world: LifecycleWorld, to actions: inout [Action]) {
        let server: LifecycleWorld.Server = world.servers[index]
        if server.process != nil { actions += [.stop(index), .isolate(index)] }
        if server.oldCopy != nil { actions.append(.startOldCopy(index)) }
        for (other, member) in world.servers.enumerated() where other != index {
            guard let process: LifecycleWorld.Process = member.process, process.isLeader,
                world.isolated != index, world.isolated != other
            else { continue }
            actions.append(.wipeAndJoin(index, cluster: process.cluster))
        }
        let all: Indices = LifecycleWorld.everyServer
        for clock: LifecycleWorld.Clock in bounds.clocks {
            if server.disk != nil { actions.append(.force(index, clock)) }
            if server.process != nil { actions.append(.recover(index, clock)) }
            // A new cluster has this server alone, or has the two others and expects a new server in its place.
            for origin: LifecycleWorld.Origin in [.bootstrap, .copy] {
                actions.append(.rebuild(.only(index), voters: .only(index), origin, clock))
                actions.append(.rebuild(all.subtracting(.only(index)), voters: all, origin, clock))
            }
        }
    }

    func successor(of state: State, by action: Action) -> State? {
        var next: State = state
        switch action {
        case .exchange(let asker, let target): next.world.exchange(from: asker, to: target)
        case .wait: next.world.wait()
        case .start(let server): next.world.start(server)
        case .heal: next.world.isolated = nil
        case .stop(let server): next.world.stop(server)
        case .isolate(let server): next.world.isolated = server
        case .startOldCopy(let server): next.world.startOldCopy(server)
        case .wipeAndJoin(let server, let cluster): next.world.join(server, to: cluster)
        case .rebuild(let wiped, let voters, let origin, let clock):
            next.world.rebuild(wiped, voters: voters, origin, clock)
        case .force(let server, let clock): next.world.start(server, isForced: true, clock: clock)
        case .recover(let server, let clock): next.world.start(server, isRecovery: true, clock: clock)
        }
        next.world.settle()
        if action.isFault {
            next.faultsLeft -= 1
        } else if !bounds.allowsLateFaults {
            next.faultsLeft = 0
        }
        return next
    }

    /// The core's fields are private, so this uses `Hasher`, whose seed differs between runs. That can only change which of
    /// several shortest counterexamples is found.
    func fingerprint(of state: State) -> Fingerprint {
        let hash = UInt64(truncatingIfNeeded: state.hashValue)
        return Fingerprint(low: hash, high: hash)
    }

    var properties: [Property<State>] {
        (flaw.map { [$0.brokenRule] } ?? LifecycleRule.allCases).map { (rule: LifecycleRule) in
            .always(rule.rawValue) { !$0.world.brokenRules.contains(rule) }
        }
    }

    func describe(_ state: State) -> String {
        state.world.servers.map { (server: LifecycleWorld.Server) -> String in
            guard let disk: LifecycleWorld.Disk = server.disk else { return "empty" }
            let condition: String =
                server.process.map { "\($0.core.readiness)" + ($0.hasQuorum ? " with a quorum" : "") }
                ?? (disk.wasReplaced ? "replaced" : "down")
            return "\(condition) in cluster \(disk.cluster)"
        }.joined(separator: "; ")
    }
}
