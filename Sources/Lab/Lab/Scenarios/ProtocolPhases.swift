import SpaceTime

/// The phases of the protocols, so that each has the same colour in every diagram.
extension [RunNotes.Phase] {
    package static let paxos: Self = [
        .init("phase 1", ["prepare", "promise"]), .init("phase 2", ["accept", "accepted"]),
        .init("refusal", ["nack"]), .init("learning", ["chosen"]),
    ]

    static let swim: Self = [
        .init("probe", ["ping", "ack"]), .init("refutation", ["alive"]),
        .init("accusation", ["suspect", "dead"]), .init("no answer", ["nack"]),
    ]

    /// Of reliable multicast by numbers.
    static let repair: Self = [.init("who has what", ["digest"]), .init("repair", ["missing"])]
}
