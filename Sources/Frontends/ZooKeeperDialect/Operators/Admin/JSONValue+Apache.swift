import TextForms

extension JSONValue {
    static func object(_ members: [(name: String, value: JSONValue)]) -> JSONValue {
        .members(members.map { Member(name: $0.name, value: $0.value) })
    }

    static func decimal(_ number: Double) -> JSONValue {
        number.isFinite ? .number(JavaForms.decimal(number)) : .null
    }

    /// Spread over lines for whoever looks at it, in the way of Apache's server.
    func apacheEncoded(indent: String = "") -> String {
        switch self {
        case .null: return "null"
        case .flag(let flag): return "\(flag)"
        case .number(let digits): return digits
        case .bytes: return String(decoding: encoded(), as: UTF8.self)
        case .text(let text): return JSONText.string(text)
        case .list(let values):
            guard !values.isEmpty else { return "[ ]" }
            return "[ " + values.map { $0.apacheEncoded(indent: indent) }.joined(separator: ", ") + " ]"
        case .members(let members):
            guard !members.isEmpty else { return "{ }" }
            let inner = indent + "  "
            let lines = members.map {
                "\(inner)\(JSONText.string($0.name)) : \($0.value.apacheEncoded(indent: inner))"
            }
            return "{\n" + lines.joined(separator: ",\n") + "\n\(indent)}"
        }
    }
}
