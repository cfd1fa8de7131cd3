import Automata

/// Collects the parts of a state, and decides when to repeat the request for the next part.
///
/// A repeated request can make the sender retransmit up to 1 MiB, so the more is missing, the longer the receiver waits.
struct StateReceiver: Hashable, Sendable {
    /// Memory for the whole state is reserved once this fraction of it has arrived. A growing array would
    /// copy most of the state in one step, and the announced size alone is not to be trusted.
    private static let reservationDivisor: UInt64 = 4096

    private(set) var bytes: [UInt8] = []
    /// Nil until the first part has arrived.
    private(set) var total: UInt64?
    private var waitedTicks = 0
    private var ticksForLastPart = 0

    var isComplete: Bool { total.map { UInt64(bytes.count) >= $0 } ?? false }

    /// Returns false if it is not the next part.
    mutating func append(_ part: StatePart) -> Bool {
        guard part.offset == UInt64(bytes.count) else { return false }
        if part.total / Self.reservationDivisor <= part.offset { bytes.reserveCapacity(Int(part.total)) }
        part.bytes.withUnsafeBytes { bytes.append(contentsOf: $0) }
        (total, ticksForLastPart, waitedTicks) = (part.total, waitedTicks, 0)
        return true
    }

    /// Returns whether the request is to be repeated. A tick is about an eighth of a second.
    mutating func onTick() -> Bool {
        waitedTicks += 1
        guard let total else { return waitedTicks.nonzeroBitCount == 1 || waitedTicks.isMultiple(of: 16) }
        let missingKibibytes = (total - min(total, UInt64(bytes.count))) >> 10
        let period = min(1 + Int(missingKibibytes), max(24, 2 * ticksForLastPart), 56)
        return waitedTicks.isMultiple(of: period)
    }
}
