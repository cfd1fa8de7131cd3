/// One `auth_to_local` rule: `DEFAULT`, or `RULE:[COMPONENTS:FORMAT](FILTER)s/PATTERN/REPLACEMENT/g`.
struct PrincipalRule {
    private typealias Pattern = Regex<AnyRegexOutput>

    /// Text with references such as `$1`.
    private struct Template {
        private enum Part {
            case literal(Character)
            case reference(Int)
        }

        private var parts: [Part] = []

        init(_ text: Substring, lastReference: Int, hasEscapes: Bool) throws {
            var rest: Substring = text
            while let character: Character = rest.popFirst() {
                if character == "$" {
                    guard let number: Int = rest.popFirst()?.wholeNumberValue, number <= lastReference else {
                        throw SASLFailure("\(text) may refer only to $0 to $\(lastReference)")
                    }
                    parts.append(.reference(number))
                } else {
                    parts.append(
                        .literal(hasEscapes && character == "\\" ? rest.popFirst() ?? character : character))
                }
            }
        }

        func filled(with values: [String]) -> String {
            parts.reduce(into: "") { text, part in
                switch part {
                case .literal(let character): text.append(character)
                case .reference(let number): text += values[number]
                }
            }
        }
    }

    /// Nil for `DEFAULT`.
    private var format: (components: Int, template: Template)?
    private var filter: Pattern?
    private var substitution: (pattern: Pattern, replacement: Template, isGlobal: Bool)?

    /// White space between the rules is optional.
    static func list(_ text: String) throws -> [PrincipalRule] {
        var (rules, rest): ([PrincipalRule], Substring) = ([], text[...])
        while case let start = rest.drop(while: \.isWhitespace), !start.isEmpty {
            rest = start
            do { rules.append(try PrincipalRule(takenFrom: &rest)) } catch {
                throw SASLFailure("invalid auth_to_local rule at \"\(start.prefix(100))\": \(error)")
            }
        }
        return rules
    }

    private init(takenFrom rest: inout Substring) throws {
        func skip(_ prefix: String) -> Bool {
            defer { rest.trimPrefix(prefix) }
            return rest.hasPrefix(prefix)
        }
        func take(until end: Character) throws -> Substring {
            guard let index: Substring.Index = rest.firstIndex(of: end) else {
                throw SASLFailure("expected \(end)")
            }
            defer { rest = rest[index...].dropFirst() }
            return rest[..<index]
        }
        if skip("DEFAULT") { return }
        guard skip("RULE:["), let count = Int(try take(until: ":")) else {
            throw SASLFailure("expected DEFAULT or RULE:[COMPONENTS:FORMAT](FILTER)s/PATTERN/REPLACEMENT/")
        }
        format = (count, try Template(take(until: "]"), lastReference: count, hasEscapes: false))
        if skip("(") { filter = try Self.compile(take(until: ")")) }
        guard skip("s/") else { return }
        let source: Substring = try take(until: "/")
        let pattern: Pattern = try Self.compile(source)
        // Only a match tells the number of groups, and an empty alternative always matches.
        let groups: Int = try Self.compile("|" + source).firstMatch(in: "")?.output.count ?? 1
        substitution = (
            pattern, try Template(take(until: "/"), lastReference: groups - 1, hasEscapes: true), skip("g")
        )
    }

    /// With Java's meaning of characters and classes.
    private static func compile(_ source: Substring) throws -> Pattern {
        try Regex(String(source)).matchingSemantics(.unicodeScalar).asciiOnlyCharacterClasses()
            .wordBoundaryKind(.simple)
    }

    /// Nil if the rule does not apply.
    func apply(to name: KerberosName, defaultRealm: String) -> String? {
        guard let format else { return name.realm.utf8.elementsEqual(defaultRealm.utf8) ? name.primary : nil }
        let values: [String] = [name.realm, name.primary, name.host].compactMap(\.self)
        guard values.count - 1 == format.components else { return nil }
        let text: String = format.template.filled(with: values)
        if let filter, text.wholeMatch(of: filter) == nil { return nil }
        guard let substitution else { return text }
        return text.replacing(substitution.pattern, maxReplacements: substitution.isGlobal ? .max : 1) {
            (match: Pattern.Match) in
            substitution.replacement.filled(with: match.output.map { String($0.substring ?? "") })
        }
    }
}
