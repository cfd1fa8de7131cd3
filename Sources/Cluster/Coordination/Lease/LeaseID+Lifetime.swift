import Automata

extension LeaseID {
    /// How long the leader keeps a lease after a renewal, if it was granted for `span`.
    ///
    /// A ZooKeeper session gets a grace period, because its client counts from the arrival of the last message. TCP can
    /// deliver a lost message about 400 ms late before the member can see the loss and reset the connection.
    func lifetime(for span: TimeSpan) -> TimeSpan {
        guard space == .tree else { return span }
        return span + min(.milliseconds(500), TimeSpan(nanoseconds: span.nanoseconds / 8))
    }
}
