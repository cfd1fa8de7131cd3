/// An object that somebody has given as a function from a state and an operation, with its answer, to the
/// next states.
///
/// It is all the states that it may be in, so that a choice of the object is no choice of the search. A call
/// holds the answer that was recorded, and is answered with whether that is possible.
struct SteppedObject<State: Hashable & Sendable>: SequentialObject {
    final class Rules: Sendable {
        let changes: [String]
        let reads: [String]
        let isDeterministic: Bool
        let steps: @Sendable (State, RecordedOperation) -> [State]

        init(
            changes: [String], reads: [String], isDeterministic: Bool,
            steps: @escaping @Sendable (State, RecordedOperation) -> [State]
        ) {
            self.changes = changes
            self.reads = reads
            self.isDeterministic = isDeterministic
            self.steps = steps
        }

        /// Throws `HistoryError` for a function that the object does not have.
        func operation(_ recorded: RecordedOperation) throws -> Operation<SteppedObject> {
            let isRead = reads.contains(recorded.function)
            guard isRead || changes.contains(recorded.function) else {
                let known = (reads + changes).joined(separator: ", ")
                throw HistoryError(line: recorded.line, "\(recorded.function) is none of \(known)")
            }
            return Operation(
                Call(recorded: recorded, isRead: isRead, rules: self), answer: recorded.isOpen ? nil : true,
                invoked: recorded.invoked, returned: recorded.returned)
        }
    }

    struct Call: Hashable, Sendable {
        var recorded: RecordedOperation
        let isRead: Bool
        let rules: Rules

        static func == (a: Call, b: Call) -> Bool { a.recorded == b.recorded }
        func hash(into hasher: inout Hasher) { hasher.combine(recorded) }
    }

    /// No two are equal, and their order says nothing.
    private var states: [State]

    init() { states = [] }

    init(_ states: [State]) { self.states = Self.distinct(states) }

    private static func distinct(_ states: [State]) -> [State] {
        guard states.count > 1 else { return states }
        var seen: Set<State> = []
        return states.filter { seen.insert($0).inserted }
    }

    mutating func apply(_ call: Call) -> Bool {
        let next = states.flatMap { call.rules.steps($0, call.recorded) }
        guard !next.isEmpty else { return false }
        states = Self.distinct(next)
        return true
    }

    /// Where there are several states a read rules some out, so that it matters when it is taken.
    static func isObservation(_ call: Call) -> Bool { call.isRead && call.rules.isDeterministic }

    static func isUnseen(_ call: Call, for observed: Void) -> Bool { call.isRead }

    static func separable(_ operations: [Operation<Self>]) -> [[Int]] {
        operations.indices.filter { operations[$0].call.isRead }.map { [$0] }.unionsByHalving
    }

    static func withoutAnswer(_ call: Call) -> Call {
        var call = call
        call.recorded.answer = nil
        call.recorded.returned = nil
        return call
    }

    var storedBytes: Int { states.count * MemoryLayout<State>.stride }

    static func == (a: Self, b: Self) -> Bool {
        a.states.count > 1 ? Set(a.states) == Set(b.states) : a.states == b.states
    }

    func hash(into hasher: inout Hasher) {
        if states.count > 1 { hasher.combine(Set(states)) } else { hasher.combine(states) }
    }
}
