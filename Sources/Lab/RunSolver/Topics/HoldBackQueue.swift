import Automata
import Multicast

/// One process of FIFO or causal multicast. `CausalOrder` counts from zero, so it gets vectors relative to the initial one.
struct HoldBackQueue: Sendable {
    private var core: CausalOrder
    private let initial: [Int]
    private let isCausal: Bool

    init(process: Int, initial: [Int], isCausal: Bool, without rule: ProtocolRule? = nil) {
        (self.initial, self.isCausal) = (initial, isCausal)
        core = CausalOrder(
            process: ProcessID(index: process), group: initial.indices.map(ProcessID.init(index:)),
            flaw: rule == .sequenceCheck ? .skipsOwnEntry : rule == .dependencyCheck ? .ignoresCauses : nil)
    }

    var vector: [Int] { zip(initial, core.delivered).map { $0 + Int($1) } }

    /// Returns the timestamp of a new multicast.
    mutating func send() -> [Int] {
        _ = core.stampNext()
        return vector
    }

    /// Returns the messages that the arrival delivers.
    mutating func receive(_ message: Int, stamped stamp: [Int], from sender: Int) -> [Int] {
        let counts: [UInt64] = zip(stamp, initial).map { UInt64(max(0, $0 - $1)) }
        let causes: [CausalOrder.Stamp.Entry] =
            isCausal ? counts.indices.map { .init(member: $0, count: counts[$0]) } : []
        var deliveries: [CausalOrder.Delivery] = []
        _ = core.receive(
            Payload(index: message), .init(number: counts[sender], changes: causes),
            from: ProcessID(index: sender), into: &deliveries)
        return deliveries.map(\.payload.index)
    }

    /// The multicasts that must be delivered before one with this timestamp, by sender and number.
    func missing(before stamp: [Int], from sender: Int, names: [String]) -> String {
        vector.enumerated().compactMap { process, count -> String? in
            let last: Int = stamp[process] - (process == sender ? 1 : 0)
            guard last > count, isCausal || process == sender else { return nil }
            return (last == count + 1 ? "multicast \(last)" : "multicasts \(count + 1) to \(last)")
                + " of \(names[process])"
        }.listed
    }
}
