import SpaceTime

/// The pages of `docs/concepts`, to which the lab's pages link.
extension RunNotes.Concept {
    package static let safetyAndLiveness = Self("safety-and-liveness", "Safety and liveness")
    package static let logicalClocks = Self("logical-clocks", "How do Lamport and vector timestamps work?")
    package static let synchronousConsensus = Self(
        "synchronous-consensus", "Why do f + 1 rounds solve consensus?")
    package static let chandyLamport = Self("chandy-lamport", "How does Chandy–Lamport work?")
    package static let initiators = Self("initiators", "Who may start a snapshot?")
    package static let consistentCuts = Self("consistent-cuts", "Why is the recorded state right?")
    package static let reliableMulticast = Self("reliable-multicast", "How does a multicast become reliable?")
    package static let timestamps = Self(
        "multicast-timestamps", "How are FIFO and causal timestamps assigned?")
    package static let totalOrder = Self("multicast-order", "What does total order cost?")
    package static let gossip = Self("gossip", "How does gossip detect failures?")
    package static let quorums = Self("quorums", "How do quorums make Paxos safe?")
    package static let impossibility = Self("impossibility", "Why is consensus impossible?")
    package static let sessionsAndLocks = Self("sessions-and-locks", "How are locks built on consensus?")
}

extension [RunNotes.Concept] {
    package static let snapshots: Self = [.chandyLamport, .initiators, .consistentCuts]

    package static let all: Self =
        [.safetyAndLiveness, .logicalClocks] + snapshots
        + [
            .reliableMulticast, .timestamps, .totalOrder, .gossip, .quorums, .synchronousConsensus,
            .impossibility, .sessionsAndLocks,
        ]
}
