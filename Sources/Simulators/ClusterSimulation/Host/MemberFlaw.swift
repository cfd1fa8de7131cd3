/// A deliberate error at the boundary between a member and its host. Tests show that the judges catch each.
package enum MemberFlaw: String, Hashable, Sendable, CaseIterable {
    /// Promises and acceptances are answered before they are durable.
    case answersBeforeDurable
    /// Reads are answered without asking a quorum.
    case readsWithoutRound
    /// A member whose disk is empty takes part as if it had never promised anything.
    case emptyMembersVote
    /// The time of leases runs twice as fast as it should.
    case hurries
    /// An acceptor forgets after a restart what it promised.
    case forgetsPromises
    /// A restart loses the end of the log, although it was durable.
    case losesTail
    /// A process that believes that it leads answers reads without asking a quorum.
    case readsWithoutQuorum
    /// Commands whose outcome is unknown are proposed again behind the client's back.
    case retriesProposals
    /// A proposer does not see what the acceptors have accepted at lower ballots.
    case hidesAccepted
    /// The answers of one acceptor are taken for those of all, so that quorums do not meet.
    case countsOneForAll
    /// A member whose log is gone goes on with what its store holds.
    case startsWithoutLog
    /// A batch applies its first and its last entry in each other's place.
    case appliesOutOfOrder
    /// A member votes from an old copy of its disk, because no peer remembers its votes.
    case trustsOldCopies
}
