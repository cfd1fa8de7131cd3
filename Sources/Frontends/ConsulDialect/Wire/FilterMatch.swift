/// One comparison in a filter, such as `Checks.Status != passing`.
///
/// As in go-bexpr, a selector that passes through a list holds if it holds for any element. That is also true of a negated
/// operator, so the example differs from `not Checks.Status == passing`.
struct FilterMatch: Sendable {
    enum Test: Sendable {
        case equals(String)
        case contains(String)
        case isEmpty
        case resembles(Pattern)
    }

    /// The parts of the selector, each with the value that it has where a response omits it.
    private var path: [(name: String, zero: JSONValue)] = []
    let test: Test
    let isNegated: Bool

    init(_ selector: [String], _ test: Test, isNegated: Bool, schema: JSONValue) throws(Filter.Fault) {
        self.test = test
        self.isNegated = isNegated
        let label: String = selector.joined(separator: ".")
        var type: JSONValue = schema
        for name: String in selector {
            guard let field: JSONValue = Self.field(name, of: type) else {
                throw Filter.Fault(text: "Selector \"\(label)\" is not valid")
            }
            type = field
            switch field {
            case .list: path.append((name, .list([])))
            case .members: path.append((name, .members([])))
            default: path.append((name, field))
            }
        }
        if let name: String = Self.unsuitableOperator(test, for: type) {
            throw Filter.Fault(
                text: "Invalid match operator \"\(isNegated ? "Not " : "")\(name)\" for selector \"\(label)\""
            )
        }
        guard case .equals(let text) = test else { return }
        switch type {
        case .flag where Self.boolean(text) == nil, .number where Int64(text) == nil:
            throw Filter.Fault(
                text: "Failed to coerce value \"\(text)\" for selector \"\(label)\": expected a \(type.kind)")
        default: break
        }
    }

    /// The first part of the selector.
    var field: String? { path.first?.name }

    /// A list or a structure never equals a literal, so the negation would silently select everything.
    private static func unsuitableOperator(_ test: Test, for type: JSONValue) -> String? {
        switch (test, type) {
        case (.equals, .list), (.equals, .members): "Equal"
        case (.resembles, .list), (.resembles, .members): "Matches"
        default: nil
        }
    }

    private static func field(_ name: String, of type: JSONValue) -> JSONValue? {
        switch type {
        case .null: JSONValue.null
        case .list(let elements): elements.first.flatMap { field(name, of: $0) }
        case .members(let members): members.first { $0.name == name }?.value
        default: nil
        }
    }

    func holds(for value: JSONValue, from depth: Int = 0, _ budget: RequestBudget) throws -> Bool {
        try budget.charge(steps: 8)
        guard depth < path.count else { return try passes(value, budget) != isNegated }
        switch value {
        case .list(let elements): return try elements.contains { try holds(for: $0, from: depth, budget) }
        case .members(let members):
            try budget.charge(steps: members.count)
            let found: JSONValue = members.first { $0.name == path[depth].name }?.value ?? .null
            if case .null = found { return try holds(for: path[depth].zero, from: depth + 1, budget) }
            return try holds(for: found, from: depth + 1, budget)
        default: return try passes(.null, budget) != isNegated
        }
    }

    private func passes(_ value: JSONValue, _ budget: RequestBudget) throws -> Bool {
        switch (test, value) {
        case (.isEmpty, _): return [.null, .text(""), .list([]), .members([])].contains(value)
        case (.equals(let text), _): return Self.equals(value, text)
        case (.contains(let text), .list(let elements)):
            try budget.charge(steps: elements.count)
            return elements.contains { Self.equals($0, text) }
        case (.contains(let text), .members(let members)):
            try budget.charge(steps: members.count)
            return members.contains { $0.name.utf8.elementsEqual(text.utf8) }
        case (.contains(let text), .text(let whole)):
            return try Self.contains(whole, text, budget)
        case (.resembles(let pattern), .text(let text)), (.resembles(let pattern), .number(let text)):
            return try pattern.isFound(in: text, within: budget)
        case (.resembles(let pattern), .flag(let flag)):
            return try pattern.isFound(in: "\(flag)", within: budget)
        default: return false
        }
    }

    /// `String` would find neither a line feed in CR LF nor a letter before a combining accent.
    private static func contains(_ whole: String, _ part: String, _ budget: RequestBudget) throws -> Bool {
        var (whole, part): (String, String) = (whole, part)
        return try whole.withUTF8 { (whole: UnsafeBufferPointer<UInt8>) in
            try part.withUTF8 { (part: UnsafeBufferPointer<UInt8>) in
                guard !part.isEmpty, part.count <= whole.count else { return part.isEmpty }
                try budget.charge(steps: whole.count / 4)
                for start: Int in 0...whole.count - part.count where whole[start] == part[0] {
                    var length: Int = 1
                    while length < part.count, whole[start + length] == part[length] { length += 1 }
                    try budget.charge(steps: 1 + length / 4)
                    if length == part.count { return true }
                }
                return false
            }
        }
    }

    private static func equals(_ value: JSONValue, _ literal: String) -> Bool {
        switch value {
        // `String` would treat different Unicode normal forms as equal.
        case .text(let text): text.utf8.elementsEqual(literal.utf8)
        case .number(let text): Int64(text).map { $0 == Int64(literal) } ?? (text == literal)
        case .flag(let flag): flag == boolean(literal)
        default: false
        }
    }

    private static func boolean(_ literal: String) -> Bool? {
        switch literal {
        case "1", "t", "T", "true", "TRUE", "True": true
        case "0", "f", "F", "false", "FALSE", "False": false
        default: nil
        }
    }
}
