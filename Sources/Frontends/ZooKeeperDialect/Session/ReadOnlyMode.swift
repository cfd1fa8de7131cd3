/// Whether a process that has lost its quorum serves reads, to clients that have said that they will do with them.
///
///     led ─► without a leader ─► some time later: only reads ─► led
///
/// An election is over sooner than the time that passes first, so that it sends nobody away.
struct ReadOnlyMode {
    enum Turn { case began, ended }

    /// Milliseconds without a leader.
    let patience: Int64
    private(set) var isOn = false
    private var lostAt: Int64?

    init(tickTime: Int64) { patience = max(2000, tickTime) }

    /// - Parameters:
    ///   - hasLeader: whether this process knows of one.
    ///   - hasState: whether it has applied anything: who has nothing to show yet would show an empty tree.
    ///   - now: milliseconds on any clock that never goes back.
    mutating func look(hasLeader: Bool, hasState: Bool, at now: Int64) -> Turn? {
        guard !hasLeader else {
            lostAt = nil
            defer { isOn = false }
            return isOn ? .ended : nil
        }
        let since = lostAt ?? now
        lostAt = since
        guard !isOn, hasState, now - since >= patience else { return nil }
        isOn = true
        return .began
    }
}
