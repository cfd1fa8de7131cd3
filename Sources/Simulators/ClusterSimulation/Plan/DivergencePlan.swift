import Automata
import Simulation

/// The additions of a run that stresses hash comparison: members compare often, stores are often copied from peers,
/// parts of reports are lost, and the digests of a learner turn wrong.
///
/// Only a learner diverges, because voters that differ without an independent majority stop the cluster.
struct DivergencePlan {
    /// The mean time between two strikes, or nil if there are none.
    var gap: TimeSpan?
    private let comparisonInterval: TimeSpan

    /// Nil for most seeds. It has its own generator, so it changes nothing in their runs.
    init?(seed: UInt64, voters: Int) {
        var random = SeededRandom(seed: seed ^ 0x6469_7665_7267_008d)
        guard voters > 2, random.chance(200_000) else { return nil }
        gap = random.span(in: .milliseconds(200) ... .milliseconds(1_000))
        comparisonInterval = random.span(in: .milliseconds(100) ... .milliseconds(600))
    }

    func adjust(_ troubles: inout MemberTroubles) {
        troubles.learners = max(1, troubles.learners)
        troubles.changes = .none
        troubles.comparisonInterval = comparisonInterval
    }

    /// A lost store is copied from a peer only if the WAL has been trimmed.
    func adjust(_ host: inout MemberHost.Settings) {
        host.segmentBytes = min(host.segmentBytes, 5 << 10)
        host.replica.catchUpEntries = min(host.replica.catchUpEntries, 20)
        host.member.checkpointEntries = min(host.member.checkpointEntries, 20)
    }
}
