import TextForms

extension Form {
    /// Of an object; nil for anything else.
    var fields: [String: Form]? {
        guard case .map(let parts) = self else { return nil }
        let pairs = stride(from: 0, to: parts.count - 1, by: 2).map { (parts[$0].text ?? "", parts[$0 + 1]) }
        return Dictionary(pairs) { first, _ in first }
    }

    var items: [Form]? { if case .list(let parts) = self { parts } else { nil } }
    var number: Int? { if case .word(let text) = self { Int(text) } else { nil } }
}
