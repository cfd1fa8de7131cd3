import TextForms

/// A value of JSON, whose members keep their order.
enum AdminValue {
    case null
    case flag(Bool)
    case number(Int64)
    case decimal(Double)
    case text(String)
    case list([AdminValue])
    case members([Member])

    struct Member {
        let name: String
        let value: AdminValue
    }

    static func object(_ members: [(name: String, value: AdminValue)]) -> AdminValue {
        .members(members.map { Member(name: $0.name, value: $0.value) })
    }

    /// Spread over lines for whoever looks at it, in the way of Apache's server.
    func json(indent: String = "") -> String {
        switch self {
        case .null: return "null"
        case .flag(let flag): return "\(flag)"
        case .number(let number): return "\(number)"
        case .decimal(let number): return number.isFinite ? JavaForms.decimal(number) : "null"
        case .text(let text): return JSONText.string(text)
        case .list(let values):
            guard !values.isEmpty else { return "[ ]" }
            return "[ " + values.map { $0.json(indent: indent) }.joined(separator: ", ") + " ]"
        case .members(let members):
            guard !members.isEmpty else { return "{ }" }
            let inner = indent + "  "
            let lines = members.map {
                "\(inner)\(JSONText.string($0.name)) : \($0.value.json(indent: inner))"
            }
            return "{\n" + lines.joined(separator: ",\n") + "\n\(indent)}"
        }
    }
}
