import TextForms

/// A set of questions about a run.
package enum Topic: String, CaseIterable, Sendable {
    case lamport, vector, cuts, snapshot, order, fifo, causal, sequencer, isis, paxos, rounds, liveness, flp

    package init(named name: String, line: Int? = nil) throws {
        guard let topic = Topic(rawValue: name.lowercased()) else {
            let names: [String] = Topic.allCases.map(\.rawValue)
            let hint: String = NearestName.hint(name, in: names)
            throw RunError(
                line,
                "there is no topic \"\(name)\"" + (hint.isEmpty ? "; the topics are \(names.listed)" : hint))
        }
        self = topic
    }

    package var title: String {
        switch self {
        case .lamport: "Lamport timestamps"
        case .vector: "Vector timestamps"
        case .cuts: "Consistent cuts"
        case .snapshot: "Chandy–Lamport snapshot"
        case .order: "Ordering and reliability"
        case .fifo: "FIFO multicast"
        case .causal: "Causal multicast"
        case .sequencer: "Total order with a sequencer"
        case .isis: "Total order with ISIS"
        case .paxos: "Paxos"
        case .rounds: "Synchronous consensus"
        case .liveness: "Safety and liveness"
        case .flp: "The FLP impossibility"
        }
    }
}
