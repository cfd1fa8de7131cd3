/// What a client wants to see of a list, as in `Meta.rack == "1" and "v1" in ServiceTags`.
indirect enum Filter: Sendable {
    case matches(Selector, Test)
    case not(Filter)
    case all([Filter])
    case any([Filter])

    typealias Selector = [String]

    enum Test: Sendable {
        case equals(String)
        case contains(String)
        case isEmpty
        case resembles(Pattern)
    }

    struct Fault: Error { let text: String }

    /// - Parameter sample: an element with every field that there can be; a null there stands for fields of any name.
    init(_ text: String, of sample: JSONValue) throws(Fault) {
        var parser = FilterParser(text)
        self = try parser.whole()
        try check(sample)
    }

    private func check(_ sample: JSONValue) throws(Fault) {
        switch self {
        case .matches(let selector, _):
            guard Self.isKnown(selector[...], in: sample) else {
                throw Fault(text: "Selector \"\(selector.joined(separator: "."))\" is not valid")
            }
        case .not(let filter): try filter.check(sample)
        case .all(let filters), .any(let filters): for filter in filters { try filter.check(sample) }
        }
    }

    private static func isKnown(_ selector: ArraySlice<String>, in sample: JSONValue) -> Bool {
        switch sample {
        case .null: return true
        case .list(let elements): return elements.first.map { isKnown(selector, in: $0) } ?? selector.isEmpty
        case .members(let members):
            guard let name = selector.first else { return true }
            return members.first { $0.name == name }.map { isKnown(selector.dropFirst(), in: $0.value) }
                ?? false
        default: return selector.isEmpty
        }
    }

    /// Evaluates the filter without a limit. Use `RequestFilter` for a filter that a client has sent.
    func takes(_ element: JSONValue) -> Bool { (try? takes(element, within: .unlimited)) ?? false }

    func takes(_ element: JSONValue, within budget: RequestBudget) throws -> Bool {
        switch self {
        case .not(let filter): return try !filter.takes(element, within: budget)
        case .all(let filters): return try filters.allSatisfy { try $0.takes(element, within: budget) }
        case .any(let filters): return try filters.contains { try $0.takes(element, within: budget) }
        case .matches(let selector, let test):
            let found = try Self.values(selector[...], in: element, budget)
            switch test {
            case .isEmpty: return found.allSatisfy(Self.isEmpty)
            case .equals(let text): return found.contains { Self.equals($0, text) }
            case .contains(let text): return try found.contains { try Self.contains($0, text, budget) }
            case .resembles(let pattern):
                return try found.compactMap(Self.text).contains {
                    try pattern.isFound(in: $0, within: budget)
                }
            }
        }
    }

    /// Of a list those of every element.
    private static func values(_ selector: ArraySlice<String>, in value: JSONValue, _ budget: RequestBudget)
        throws
        -> [JSONValue]
    {
        try budget.charge(steps: 8)
        guard let name = selector.first else { return [value] }
        switch value {
        case .list(let elements): return try elements.flatMap { try values(selector, in: $0, budget) }
        case .members(let members):
            try budget.charge(steps: members.count)
            guard let member = members.first(where: { $0.name == name }) else { return [] }
            return try values(selector.dropFirst(), in: member.value, budget)
        default: return []
        }
    }

    /// Compares bytes, because `String` treats different Unicode normal forms as equal.
    private static func equals(_ value: JSONValue, _ text: String) -> Bool {
        Self.text(value)?.utf8.elementsEqual(text.utf8) ?? false
    }

    private static func text(_ value: JSONValue) -> String? {
        switch value {
        case .text(let text), .number(let text): text
        case .flag(let flag): "\(flag)"
        default: nil
        }
    }

    private static func isEmpty(_ value: JSONValue) -> Bool {
        switch value {
        case .null: true
        case .text(let text): text.isEmpty
        case .list(let elements): elements.isEmpty
        case .members(let members): members.isEmpty
        default: false
        }
    }

    private static func contains(_ value: JSONValue, _ text: String, _ budget: RequestBudget) throws -> Bool {
        switch value {
        case .list(let elements):
            try budget.charge(steps: elements.count)
            return elements.contains { equals($0, text) }
        case .members(let members):
            try budget.charge(steps: members.count)
            return members.contains { $0.name.utf8.elementsEqual(text.utf8) }
        case .text(let whole):
            // At worst the search compares the whole text at every position.
            try budget.charge(steps: whole.utf8.count * (2 + text.utf8.count / 8))
            return whole.contains(text)
        default: return false
        }
    }
}

private struct FilterParser {
    private enum Token: Equatable {
        case word(String)
        case quoted(String)
        case sign(String)
    }

    private static let deepest = 50
    /// Bounds the memory of the compiled regular expressions of one filter.
    private static let maxPatternSteps: Int = 20_000

    private var tokens: [Token] = []
    private var place = 0
    private var patternSteps: Int = 0
    private var broken: String?

    init(_ text: String) {
        var rest = text[...]
        while let first = rest.first {
            if first.isWhitespace {
                rest.removeFirst()
            } else if first == "\"" || first == "`" {
                guard let (content, behind) = Self.string(in: rest) else {
                    broken = "a string is not terminated or contains an invalid escape sequence"
                    return
                }
                tokens.append(.quoted(content))
                rest = behind
            } else if let sign = ["==", "!=", "(", ")", "[", "]"].first(where: { rest.hasPrefix($0) }) {
                tokens.append(.sign(sign))
                rest.removeFirst(sign.count)
            } else {
                let word = rest.prefix { !$0.isWhitespace && !"\"`()[]=!".contains($0) }
                guard !word.isEmpty else {
                    broken = "unexpected character '\(first)'"
                    return
                }
                tokens.append(.word(String(word)))
                rest = rest[word.endIndex...]
            }
        }
    }

    /// What stands between quotes; between double ones a backslash has a meaning.
    private static func string(in rest: Substring) -> (content: String, behind: Substring)? {
        guard let quote = rest.first else { return nil }
        var end = rest.index(after: rest.startIndex)
        while end < rest.endIndex, rest[end] != quote {
            if quote == "\"", rest[end] == "\\" { end = rest.index(after: end) }
            guard end < rest.endIndex else { return nil }
            end = rest.index(after: end)
        }
        guard end < rest.endIndex else { return nil }
        let behind = rest[rest.index(after: end)...]
        let content = rest[rest.index(after: rest.startIndex)..<end]
        guard quote == "\"", content.contains("\\") else { return (String(content), behind) }
        guard case .text(let text)? = try? JSONReader.value(in: Array(rest[...end].utf8)) else { return nil }
        return (text, behind)
    }

    private func fault(_ expected: String) -> Filter.Fault {
        Filter.Fault(text: broken ?? "at token \(place + 1): expected \(expected)")
    }

    private mutating func take(_ token: Token) -> Bool {
        guard place < tokens.count, tokens[place] == token else { return false }
        place += 1
        return true
    }

    mutating func whole() throws(Filter.Fault) -> Filter {
        guard broken == nil else { throw fault("") }
        let filter = try any(0)
        guard place == tokens.count else { throw fault("the end, \"and\" or \"or\"") }
        return filter
    }

    private mutating func any(_ depth: Int) throws(Filter.Fault) -> Filter {
        guard depth < Self.deepest else { throw Filter.Fault(text: "the expression is nested too deeply") }
        var parts = [try all(depth)]
        while take(.word("or")) { parts.append(try all(depth)) }
        return parts.count == 1 ? parts[0] : .any(parts)
    }

    private mutating func all(_ depth: Int) throws(Filter.Fault) -> Filter {
        var parts = [try part(depth)]
        while take(.word("and")) { parts.append(try part(depth)) }
        return parts.count == 1 ? parts[0] : .all(parts)
    }

    private mutating func part(_ depth: Int) throws(Filter.Fault) -> Filter {
        guard depth < Self.deepest else { throw Filter.Fault(text: "the expression is nested too deeply") }
        if take(.word("not")) { return .not(try part(depth + 1)) }
        if take(.sign("(")) {
            let filter = try any(depth + 1)
            guard take(.sign(")")) else { throw fault("\")\"") }
            return filter
        }
        return try match()
    }

    private mutating func match() throws(Filter.Fault) -> Filter {
        // A value may stand first: `"v1" in Tags`.
        let start = place
        let value = try value()
        if take(.word("in")) { return .matches(try selector(), .contains(value)) }
        if take(.word("not")), take(.word("in")) { return .not(.matches(try selector(), .contains(value))) }
        place = start
        let selector = try selector()
        if take(.sign("==")) { return .matches(selector, .equals(try self.value())) }
        if take(.sign("!=")) { return .not(.matches(selector, .equals(try self.value()))) }
        if take(.word("is")) {
            let isNot = take(.word("not"))
            guard take(.word("empty")) else { throw fault("\"empty\"") }
            return isNot ? .not(.matches(selector, .isEmpty)) : .matches(selector, .isEmpty)
        }
        let isNot = take(.word("not"))
        let test: Filter.Test
        if take(.word("contains")) {
            test = .contains(try self.value())
        } else if take(.word("matches")) {
            let text = try self.value()
            let pattern: Pattern
            do { pattern = try Pattern(text) } catch {
                throw Filter.Fault(
                    text:
                        "Failed to compile regular expression for match expression value: \(text): \(error.text)"
                )
            }
            patternSteps += pattern.stepCount
            guard patternSteps <= Self.maxPatternSteps else {
                throw Filter.Fault(
                    text:
                        "the regular expressions compile to more than \(Self.maxPatternSteps) steps in total")
            }
            test = .resembles(pattern)
        } else {
            throw fault("\"==\", \"!=\", \"in\", \"contains\", \"is\" or \"matches\"")
        }
        return isNot ? .not(.matches(selector, test)) : .matches(selector, test)
    }

    private mutating func value() throws(Filter.Fault) -> String {
        guard place < tokens.count else { throw fault("a value") }
        switch tokens[place] {
        case .word(let text), .quoted(let text):
            place += 1
            return text
        case .sign: throw fault("a value")
        }
    }

    private mutating func selector() throws(Filter.Fault) -> Filter.Selector {
        guard place < tokens.count, case .word(let word) = tokens[place] else { throw fault("a field") }
        place += 1
        var parts = word.split(separator: ".").map(String.init)
        while take(.sign("[")) {
            parts.append(try value())
            guard take(.sign("]")) else { throw fault("\"]\"") }
            guard place < tokens.count, case .word(let more) = tokens[place], more.hasPrefix(".") else {
                continue
            }
            place += 1
            parts += more.split(separator: ".").map(String.init)
        }
        guard !parts.isEmpty else { throw fault("a field") }
        return parts
    }
}
