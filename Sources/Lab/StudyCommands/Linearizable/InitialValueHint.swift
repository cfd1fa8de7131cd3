import Linearizability
import TextForms

extension HistoryVerdict {
    /// A sentence for who has not said what registers begin with, where the first answer that nothing
    /// explains is a value that nothing writes.
    func hintAtInitialValue(_ model: HistoryModel) -> String? {
        let registers = [ObjectModel.register, .compareAndSetRegister].map(\.rawValue) + [MultiRegister.name]
        guard registers.contains(model.name), let part = clearestViolation, part.isLongestExplained,
            let culprit = part.operations.first(where: { $0.returned == part.explainedEvents })
        else { return nil }
        let isMulti = model.name == MultiRegister.name
        // With any value at first, nothing explains it once a write has ended.
        let wasWritten = part.operations.contains {
            $0.function != "read" && $0.returned ?? .max < culprit.invoked
        }
        guard isMulti || !wasWritten else { return nil }
        let written = part.operations.filter { $0.invoked < part.explainedEvents }.flatMap {
            $0.accesses(isMulti).written
        }
        guard let found = culprit.accesses(isMulti).found.first(where: { !written.contains($0) }) else {
            return nil
        }
        return "Nothing has written \(found.value)\(isMulti ? " to \(found.register)" : "") by then. "
            + "Registers begin with nil unless --initial says what they begin with."
    }
}

extension RecordedOperation {
    fileprivate struct Content: Equatable {
        var register = ""
        let value: String
    }

    /// The values other than nil that it has found in registers, and put there.
    fileprivate func accesses(_ isTransaction: Bool) -> (found: [Content], written: [Content]) {
        func contents(_ value: String?) -> [Content] { value.map { [Content(value: $0)] } ?? [] }
        func steps(_ text: String?, _ kind: String) -> [Content] {
            (text.flatMap(Form.parts) ?? []).compactMap { $0.flatMap(Form.parts) }.compactMap { step in
                guard step.count == 3, step[0]?.hasPrefix(kind) == true, let register = step[1],
                    let value = step[2]
                else { return nil }
                return Content(register: register, value: value)
            }
        }
        if isTransaction { return (steps(answer, "r"), steps(argument, "w")) }
        switch function {
        case "read": return (contents(answer), [])
        case "cas":
            guard let parts = argument.flatMap(Form.parts), parts.count == 2 else { return ([], []) }
            return (contents(parts[0]), contents(parts[1]))
        default: return ([], contents(argument))
        }
    }
}
