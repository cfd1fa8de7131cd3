import TextForms

/// Values of histories and states of models, as JSON.
extension Form {
    /// Nil where the text is not one form.
    init?(whole text: String) {
        var reader = FormReader(text)
        guard let form = try? reader.form() else { return nil }
        reader.skipBlanks()
        guard reader.isAtEnd else { return nil }
        self = form
    }

    /// A value of a history, of which only the text is kept.
    init(value text: String?) {
        guard let text else {
            self = .none
            return
        }
        self = (text.hasPrefix("[") || text.hasPrefix("{") ? Form(whole: text) : nil) ?? .word(text)
    }

    /// Empty for what is no map.
    var members: [(name: String, value: Form)] {
        guard case .map(let parts) = self else { return [] }
        return stride(from: 0, to: parts.count - 1, by: 2).map { (parts[$0].text ?? "null", parts[$0 + 1]) }
    }

    /// Members are sorted, so that equal values are equal texts.
    var json: String {
        switch self {
        case .none: "null"
        case .word(let text): Bool(text) != nil || Self.isNumber(text) ? text : JSONText.string(text)
        case .quoted(let text): JSONText.string(text)
        case .list(let parts): JSONText.array(parts.map(\.json))
        case .map: JSONText.object(members.sorted { $0.name < $1.name }.map { ($0.name, $0.value.json) })
        }
    }

    /// As JSON has them: `007`, `+1`, `1.` and `0x10` are none.
    private static func isNumber(_ text: String) -> Bool {
        var rest = text.utf8.dropFirst(text.hasPrefix("-") ? 1 : 0)
        func takes(_ letters: String) -> Bool {
            guard let next = rest.first, letters.utf8.contains(next) else { return false }
            rest.removeFirst()
            return true
        }
        func takesDigits() -> Bool {
            guard takes("0123456789") else { return false }
            while takes("0123456789") {}
            return true
        }
        guard takes("0") || takesDigits() else { return false }
        if takes("."), !takesDigits() { return false }
        if takes("eE") {
            _ = takes("+-")
            guard takesDigits() else { return false }
        }
        return rest.isEmpty
    }
}
