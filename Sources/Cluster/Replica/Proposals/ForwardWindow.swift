import Automata

/// Which messages of a process a leader has seen, so that a copy made by the network proposes nothing twice.
struct ForwardWindow: Hashable, Sendable {
    let process: ProcessID
    private(set) var incarnation: UInt64 = 0
    private var highest: UInt64 = 0
    /// Bit n: `highest` - n was seen.
    private var seen: UInt64 = 0

    init(_ process: ProcessID) { self.process = process }

    /// Whether this is the first time. What came so late that it is out of the window counts as a copy.
    mutating func admit(incarnation number: UInt64, sequence: UInt64) -> Bool {
        if number > incarnation {
            incarnation = number
            highest = sequence
            seen = 1
            return true
        }
        guard number == incarnation else { return false }
        if sequence > highest {
            let shift = sequence - highest
            seen = shift < 64 ? seen << shift | 1 : 1
            highest = sequence
            return true
        }
        let age = highest - sequence
        guard age < 64, seen & (1 << age) == 0 else { return false }
        seen |= 1 << age
        return true
    }
}

extension [ForwardWindow] {
    /// How many starts of one process a leader remembers. No message is in transit for that many restarts.
    static var incarnationLimit: Int { 64 }

    /// Whether this message is the first of its kind.
    ///
    /// Each incarnation has its own window, because a later one need not have a higher number: a process that has
    /// lost its log takes the number from its clock.
    mutating func admit(_ process: ProcessID, _ forward: ReplicaMessage.Forward) -> Bool {
        if let index = lastIndex(where: { $0.process == process && $0.incarnation == forward.incarnation }) {
            return self[index].admit(incarnation: forward.incarnation, sequence: forward.sequence)
        }
        let known: [Int] = indices.filter { self[$0].process == process }
        if known.count >= Self.incarnationLimit { remove(at: known[0]) }
        append(ForwardWindow(process))
        return self[endIndex - 1].admit(incarnation: forward.incarnation, sequence: forward.sequence)
    }
}
