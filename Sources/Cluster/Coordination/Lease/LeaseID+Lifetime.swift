import Automata

extension LeaseID {
    /// How long the leader keeps a lease after a renewal, if it was granted for `span`.
    func lifetime(for span: TimeSpan) -> TimeSpan {
        span + (Ledger.families.first { $0.id == space }?.gracePeriod ?? .zero)
    }
}
