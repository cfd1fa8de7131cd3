import SpaceTime

/// The pages of `docs/concepts`, to which the lab's pages link.
extension RunNotes.Concept {
    public static let safetyAndLiveness = Self("safety-and-liveness", "Safety and liveness")
    public static let logicalClocks = Self("logical-clocks", "How do Lamport and vector timestamps work?")
    public static let synchronousConsensus = Self(
        "synchronous-consensus", "Why do f + 1 rounds solve consensus?")
    public static let chandyLamport = Self("chandy-lamport", "How does Chandy–Lamport work?")
    public static let initiators = Self("initiators", "Who may start a snapshot?")
    public static let consistentCuts = Self("consistent-cuts", "Why is the recorded state right?")
    public static let reliableMulticast = Self("reliable-multicast", "How does a multicast become reliable?")
    public static let timestamps = Self(
        "multicast-timestamps", "How are FIFO and causal timestamps assigned?")
    public static let totalOrder = Self("multicast-order", "What does total order cost?")
    public static let gossip = Self("gossip", "How does gossip detect failures?")
    public static let quorums = Self("quorums", "How do quorums make Paxos safe?")
    public static let impossibility = Self("impossibility", "Why is consensus impossible?")
    public static let sessionsAndLocks = Self("sessions-and-locks", "How are locks built on consensus?")
}

extension [RunNotes.Concept] {
    public static let snapshots: Self = [.chandyLamport, .initiators, .consistentCuts]

    public static let all: Self =
        [.safetyAndLiveness, .logicalClocks] + snapshots
        + [
            .reliableMulticast, .timestamps, .totalOrder, .gossip, .quorums, .synchronousConsensus,
            .impossibility, .sessionsAndLocks,
        ]
}
