import TextForms

/// Transactions as Jepsen's tests write them: steps such as `[:r :x 1]` and `[:write :y 2]` under `txn`,
/// `read` or `write`, or a map of registers and values under `read` or `write`.
extension MultiRegister: RecordedObject {
    /// As a model is named in reports and on a command line.
    public static var name: String { "multi-register" }

    private typealias Step = (access: Access, value: String?)

    static func isTransaction(_ form: Form) -> Bool {
        guard case .list(let parts) = form else { return false }
        return !parts.isEmpty && parts.allSatisfy { step($0) != nil }
    }

    static func operation(_ recorded: RecordedOperation) throws -> Operation<MultiRegister> {
        guard ["txn", "read", "write"].contains(recorded.function) else {
            throw refuse(recorded, "txn, read or write")
        }
        // Who reads all registers may learn from the answer which there are.
        let asked = try steps(
            recorded.function == "read" ? recorded.argument ?? "[]" : argument(recorded), recorded)
        let call = asked.map(\.access)
        guard !recorded.isOpen, tells(call) || call.isEmpty else { return operation(recorded, call, []) }
        guard let answer = recorded.answer else {
            throw HistoryError(line: recorded.line, "\(recorded.function) ends without what it has read")
        }
        let done = try steps(answer, recorded)
        guard done.map(\.access) == call || isObservation(call) && isObservation(done.map(\.access)) else {
            throw HistoryError(
                line: recorded.line,
                "\(recorded.function) \(recorded.argument ?? "nil") ends as another one, \(answer)")
        }
        return operation(recorded, done.map(\.access), done.filter { tells([$0.access]) }.map(\.value))
    }

    private static func steps(_ text: String, _ recorded: RecordedOperation) throws -> [Step] {
        func fault(_ part: String?) -> HistoryError {
            HistoryError(
                line: recorded.line,
                "a transaction is [[read REGISTER VALUE] [write REGISTER VALUE] …], and has no \(part ?? "nil")"
            )
        }
        var reader = FormReader(text)
        let form = try? reader.form()
        if let entries = form?.entries, recorded.function != "txn" {
            return entries.map {
                (recorded.function == "read" ? .read($0.key) : .write($0.key, $0.value), $0.value)
            }
        }
        guard case .list(let parts)? = form else { throw fault(text) }
        return try parts.map { part in
            guard let step = step(part) else { throw fault(part.text) }
            return step
        }
    }

    private static func step(_ form: Form) -> Step? {
        guard case .list(let parts) = form, parts.count >= 2, let register = parts[1].text else { return nil }
        switch (parts[0].text, parts.count) {
        case ("r", 2), ("read", 2): return (.read(register), nil)
        case ("r", 3), ("read", 3): return (.read(register), parts[2].text)
        case ("w", 3), ("write", 3): return (.write(register, parts[2].text), parts[2].text)
        default: return nil
        }
    }
}
