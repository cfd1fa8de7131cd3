/// Parses the expression language of go-bexpr.
struct FilterParser {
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
    private let schema: JSONValue

    init(_ text: String, schema: JSONValue) {
        self.schema = schema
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
        if let text: String = GoEscape.unescaped(content) { return (text, behind) }
        // A client that quotes with a JSON encoder may send `\/` or surrogate pairs.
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
        let schema: JSONValue = schema
        func matching(_ selector: [String], _ test: FilterMatch.Test, not: Bool = false) throws(Filter.Fault)
            -> Filter
        {
            .matches(try FilterMatch(selector, test, isNegated: not, schema: schema))
        }
        // A value may stand first: `"v1" in Tags`.
        let start = place
        let value = try value()
        if take(.word("in")) { return try matching(selector(), .contains(value)) }
        if take(.word("not")), take(.word("in")) {
            return try matching(selector(), .contains(value), not: true)
        }
        place = start
        let selector = try selector()
        if take(.sign("==")) { return try matching(selector, .equals(self.value())) }
        if take(.sign("!=")) { return try matching(selector, .equals(self.value()), not: true) }
        if take(.word("is")) {
            let isNot = take(.word("not"))
            guard take(.word("empty")) else { throw fault("\"empty\"") }
            return try matching(selector, .isEmpty, not: isNot)
        }
        let isNot = take(.word("not"))
        let test: FilterMatch.Test
        if take(.word("contains")) {
            test = .contains(try self.value())
        } else if take(.word("matches")) {
            let text = try self.value()
            let pattern: Pattern
            do { pattern = try Pattern(text, captures: false) } catch {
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
        return try matching(selector, test, not: isNot)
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

    private mutating func selector() throws(Filter.Fault) -> [String] {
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
