import Automata

/// Lets a leader skip the separate message that tells followers what is chosen, while writes follow each other closely.
///
/// Every phase 2a message carries the chosen slot. A leader with nothing in flight has no such message to send, and so
/// sends a separate one, which is a third of all messages when a client writes sequentially. After a run of short pauses
/// the leader expects another write, and waits for it instead. One long pause ends the run. That keeps the cost low for
/// clients that write only after a follower has shown them the previous write.
package struct CommitPiggyback: Hashable, Sendable {
    package struct Policy: Hashable, Sendable {
        /// A shorter time without a proposal in flight is a short pause.
        let shortPause: TimeSpan
        /// How many short pauses in a row make a run.
        let runLength: Int
        /// The longest that followers are kept waiting. The leader's timer fires about this often during a run.
        let maxDelay: TimeSpan

        package init(shortPause: TimeSpan, runLength: Int, maxDelay: TimeSpan) {
            precondition(runLength > 0 && maxDelay > .zero, "the policy would keep the leader's timer busy")
            (self.shortPause, self.runLength, self.maxDelay) = (shortPause, runLength, maxDelay)
        }
    }

    private let policy: Policy?
    private var idleSince: Instant?
    private var shortPauses: Int = 0

    /// - Parameter policy: nil if the leader never waits.
    init(_ policy: Policy?) { self.policy = policy }

    /// - Parameter isIdle: whether everything that the leader has proposed is chosen.
    /// - Returns: until when the leader waits for another write; nil if it does not wait.
    mutating func deadline(isIdle: Bool, at now: Instant) -> Instant? {
        guard let policy else { return nil }
        if isIdle, idleSince == nil { idleSince = now }
        // A busy leader has a deadline too, so that its timer keeps running: each restart would wake a thread of the host.
        let deadline: Instant = (idleSince ?? now) + policy.maxDelay
        if deadline <= now { shortPauses = 0 }
        return shortPauses >= policy.runLength ? deadline : nil
    }

    mutating func noteProposal(at now: Instant) {
        guard let policy, let start: Instant = idleSince else { return }
        shortPauses = now < start + policy.shortPause ? min(shortPauses + 1, policy.runLength) : 0
        idleSince = nil
    }
}
