extension HistoryModel {
    /// An object of your own, as a state and a function that says what an operation makes of it.
    ///
    /// ```swift
    /// let counter = HistoryModel(name: "counter", initial: 0, changes: ["add"], reads: ["read"]) { sum, operation in
    ///     if operation.function == "add" { return Int(operation.argument ?? "").map { sum + $0 } }
    ///     return operation.answer == "\(sum)" ? sum : nil
    /// }
    /// ```
    ///
    /// - Parameters:
    ///   - changes: the functions that may change the state.
    ///   - reads: those that never do. They are left out of a counterexample where they do not matter, and `step` is not asked
    ///     about one whose answer nobody knows. An operation that is in neither list is refused with its line.
    ///   - keys: how its histories are read when nobody says otherwise.
    ///   - partition: of which of several independent objects an operation is; each begins with `initial`.
    ///   - validate: throws for an operation that is malformed; the history is then refused with that line.
    ///   - step: the state after the operation, or nil where it cannot have given its answer in this state. Where the operation
    ///     `isOpen`, any answer is right. It is called many times, and must say the same each time.
    public init<State: Hashable & Sendable>(
        name: String, initial: State, changes: [String], reads: [String] = [],
        keys: HistoryReader.Keys = .recognized,
        partition: @escaping @Sendable (RecordedOperation) -> String? = { $0.key },
        validate: @escaping @Sendable (RecordedOperation) throws -> Void = { _ in },
        step: @escaping @Sendable (State, RecordedOperation) -> State?
    ) {
        let rules = SteppedObject<State>.Rules(changes: changes, reads: reads, isDeterministic: true) {
            step($0, $1).map { [$0] } ?? []
        }
        self.init(name, [initial], rules, keys, partition, validate)
    }

    /// The same for an object that is not deterministic: it begins in any of several states, and `steps`
    /// gives all in which it may be after an operation, none where that cannot have given its answer.
    public init<State: Hashable & Sendable>(
        name: String, anyOf initial: [State], changes: [String], reads: [String] = [],
        keys: HistoryReader.Keys = .recognized,
        partition: @escaping @Sendable (RecordedOperation) -> String? = { $0.key },
        validate: @escaping @Sendable (RecordedOperation) throws -> Void = { _ in },
        steps: @escaping @Sendable (State, RecordedOperation) -> [State]
    ) {
        let rules = SteppedObject<State>.Rules(
            changes: changes, reads: reads, isDeterministic: false, steps: steps)
        self.init(name, initial, rules, keys, partition, validate)
    }

    private init<State>(
        _ name: String, _ initial: [State], _ rules: SteppedObject<State>.Rules, _ keys: HistoryReader.Keys,
        _ partition: @escaping @Sendable (RecordedOperation) -> String?,
        _ validate: @escaping @Sendable (RecordedOperation) throws -> Void
    ) {
        self.init(name: name, keys: keys) { history, limits, known in
            let check = try HistoryCheck(
                history, limits, part: partition, initial: { _ in SteppedObject(initial) }
            ) { recorded in
                let operation = try rules.operation(recorded)
                do { try validate(recorded) } catch {
                    throw HistoryError(line: recorded.line, (error as? HistoryError)?.message ?? "\(error)")
                }
                return operation
            }
            return try check.run(known: known)
        }
    }
}
