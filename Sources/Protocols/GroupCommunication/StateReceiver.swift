import Automata

/// Collects the parts of a state.
struct StateReceiver: Hashable, Sendable {
    /// Memory for the whole state is reserved once this fraction of it has arrived. A growing array would
    /// copy most of the state in one step, and the announced size alone is not to be trusted.
    private static let reservationDivisor: UInt64 = 4096

    private(set) var bytes: [UInt8] = []
    /// Nil until the first part has arrived.
    private(set) var total: UInt64?

    var isComplete: Bool { total.map { UInt64(bytes.count) >= $0 } ?? false }

    /// Returns false if it is not the next part.
    mutating func append(_ part: StatePart) -> Bool {
        guard part.offset == UInt64(bytes.count) else { return false }
        if part.total / Self.reservationDivisor <= part.offset { bytes.reserveCapacity(Int(part.total)) }
        part.bytes.withUnsafeBytes { bytes.append(contentsOf: $0) }
        total = part.total
        return true
    }
}
