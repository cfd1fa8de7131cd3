/// Every kind of multicast that can be simulated.
package enum MulticastKind: CaseIterable {
    case members(StaticKind)
    case views(GroupKind)
    case groups
    /// Members that make the same state of what they hear, and give it to those that join.
    case states
    /// Processes that found, leave and merge groups by themselves, under any crashes and cuts.
    case reunions
    /// The same with state directories, power failures and lost disks.
    case durable
    /// State transfers and stalls, with slow processes and limited bandwidth.
    case bottlenecks

    package static var allCases: [MulticastKind] {
        StaticKind.allCases.map(MulticastKind.members) + GroupKind.allCases.map(MulticastKind.views) + [
            .groups, .states, .reunions, .durable, .bottlenecks,
        ]
    }

    package var name: String {
        switch self {
        case .members(let kind): kind.rawValue
        case .views(let kind): kind.rawValue
        case .groups: "skeen"
        case .states: "states"
        case .reunions: "reunions"
        case .durable: "durable"
        case .bottlenecks: "bottlenecks"
        }
    }

    init?(name: String) {
        guard let kind = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = kind
    }

    package func run(seed: UInt64, keepsTrace: Bool = false) -> RunTally {
        switch self {
        case .members(let kind): kind.run(seed: seed, keepsTrace: keepsTrace)
        case .views(let kind): GroupRun(kind, seed: seed, keepsTrace: keepsTrace).tally
        case .groups: SkeenRun(seed: seed, keepsTrace: keepsTrace).tally
        case .reunions: ReunionRun(seed: seed, keepsTrace: keepsTrace).tally
        case .durable: ReunionRun(seed: seed, keepsTrace: keepsTrace, isDurable: true).tally
        case .bottlenecks: BottleneckRun(seed: seed, keepsTrace: keepsTrace).tally
        case .states: StatefulRun(seed: seed, keepsTrace: keepsTrace).tally
        }
    }
}
