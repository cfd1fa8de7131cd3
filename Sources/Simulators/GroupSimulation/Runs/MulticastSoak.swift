import Automata
import GroupCommunication
import Multicast
import Simulation

/// A long run over a network that loses and reorders, with senders that always have something to say: what is held
/// must stay within the windows however long it goes on, and a multicast must take no more messages.
package struct MulticastSoak {
    package static let members = 3
    package static let window = 32
    /// What one member may hold, whatever the kind: for each sender a window of what others may lack, and no more than
    /// three windows of words of the order, copies for others, and what waits for its turn.
    package static let bound = 4 * members * window

    package fileprivate(set) var delivered = 0
    package fileprivate(set) var refusals = 0
    package fileprivate(set) var mostHeld = 0
    /// That arrived.
    package fileprivate(set) var messages = 0
    /// Everybody has delivered everything, in the order of each sender.
    package fileprivate(set) var isComplete = true

    /// `multicasts`: over all members, of one group; with `skeen` of three groups of all.
    package init(_ kind: MulticastKind, multicasts: Int, seed: UInt64) {
        let names = (1...Self.members).map { ProcessID(UInt64($0)) }
        let (window, payload) = (Self.window, Payload([7]))
        func soak<Member: MulticastMember>(_ member: @escaping (ProcessID) -> Member) -> MulticastSoak {
            Soaking(names, .multicast(payload), held: \.heldCount, member).run(multicasts, seed: seed)
        }
        func soak(views settings: GroupMember.Settings) -> MulticastSoak {
            Soaking(names, .multicast(payload), held: \.member.heldCount) {
                MonitoredGroupMember(GroupMember(process: $0, founders: names, settings: settings))
            }.run(multicasts, seed: seed)
        }
        switch kind {
        case .members(.reliable): self = soak { ReliableMulticast(process: $0, group: names, window: window) }
        case .members(.uniform):
            self = soak {
                ReliableMulticast(process: $0, group: names, guarantee: .uniform, window: window)
            }
        case .members(.causal): self = soak { CausalMulticast(process: $0, group: names, window: window) }
        case .members(let kind):
            self = soak {
                FloodingMulticast(process: $0, group: names, guarantee: kind.flooding, window: window)
            }
        case .views(let kind): self = soak(views: kind.settings(window: window))
        // What they hear is that of an agreed order.
        case .states, .reunions, .durable, .bottlenecks:
            self = soak(views: .init(order: .agreed, window: window))
        case .groups:
            self = Soaking(names, .multicast(payload, to: [0]), held: \.heldCount) {
                SkeenMulticast(process: $0, groups: [names, names, names], window: window)
            }.run(multicasts, seed: seed)
        }
    }

    fileprivate init() {}
}

/// What members report of multicasts, whatever else.
private protocol MulticastReporting {
    var delivered: MulticastID? { get }
    var isRefusal: Bool { get }
}

extension MulticastReport: MulticastReporting {
    fileprivate var delivered: MulticastID? { if case .delivered(let id, _) = self { id } else { nil } }
    fileprivate var isRefusal: Bool { if case .refused = self { true } else { false } }
}

extension GroupMember.Report: MulticastReporting {
    fileprivate var delivered: MulticastID? { if case .delivered(let id, _) = self { id } else { nil } }
    fileprivate var isRefusal: Bool { if case .refused = self { true } else { false } }
}

private struct Soaking<Member: Participant>
where Member.Report: MulticastReporting, Member.Kept == Never {
    private let names: [ProcessID]
    private let multicast: Member.Request
    private let held: (Member) -> Int
    private let member: (ProcessID) -> Member
    /// By member and sender, how many it has delivered.
    private var counts: [[Int]]
    /// By member, how many it was not refused.
    private var taken: [Int]
    private var result = MulticastSoak()

    init(
        _ names: [ProcessID], _ multicast: Member.Request, held: @escaping (Member) -> Int,
        _ member: @escaping (ProcessID) -> Member
    ) {
        self.names = names
        self.multicast = multicast
        self.held = held
        self.member = member
        taken = names.map { _ in 0 }
        counts = names.map { _ in names.map { _ in 0 } }
    }

    consuming func run(_ multicasts: Int, seed: UInt64) -> MulticastSoak {
        let wanted = names.indices.map { (multicasts + $0) / names.count }
        var mix = FaultMix()
        mix.network.lossPPM = 50_000
        var cluster = ParticipantCluster(names, mix: mix, seed: seed, keeping: .hashOnly) { [member] in
            member($0.process)
        }
        cluster.start()
        cluster.startFaults()
        var idle = 0
        while counts.contains(where: { $0 != wanted }), idle < 10_000 {
            let before = result.delivered
            take(cluster.pass(.milliseconds(1)))
            for index in names.indices where taken[index] < wanted[index] {
                taken[index] += 1
                _ = cluster.ask(multicast, at: index)
                take(cluster.takeReports())
                let held = cluster.simulated.inspect(names[index]) { [held] in held($0.process) }
                result.mostHeld = max(result.mostHeld, held ?? 0)
            }
            idle = result.delivered == before ? idle + 1 : 0
        }
        result.messages = cluster.simulated.counts.delivered
        result.isComplete = result.isComplete && counts.allSatisfy { $0 == wanted }
        return result
    }

    private mutating func take(_ reports: [(index: Int, report: Member.Report)]) {
        for (index, report) in reports {
            if report.isRefusal {
                taken[index] -= 1
                result.refusals += 1
            }
            guard let id = report.delivered else { continue }
            let sender = Int(id.sender.rawValue) - 1
            counts[index][sender] += 1
            if counts[index][sender] != Int(id.number) { result.isComplete = false }
            result.delivered += 1
        }
    }
}
