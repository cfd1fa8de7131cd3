/// A line like `predicate: x = 1 and |y - z| <= 5`, over the variables that `state` assigns.
struct GlobalPredicate {
    /// Both take a cut, which is a number of events for each process.
    private typealias Term = ([Int]) -> Int
    private typealias Comparison = ([Int]) -> Bool

    let text: String
    private let line: Int
    private let processes: [String]
    /// For each process, its variables after each number of events.
    private var variables: [[[String: Int]]] = []
    private var tokens: ArraySlice<String>
    /// The predicate holds if all comparisons of one alternative do.
    private var alternatives: [[Comparison]] = [[]]

    init(_ setting: Setting, in run: TypedRun) throws {
        text = setting.text.drop { $0 != ":" }.dropFirst().split(separator: " ").joined(separator: " ")
        (line, processes, tokens) = (setting.line, run.processes, Self.tokens(text)[...])
        guard text.count <= RunLimits.titleLength else {
            throw RunError(line, "a predicate can have at most \(RunLimits.titleLength) characters")
        }
        for process in processes.indices {
            var history: [[String: Int]] = [try assignments(run.initialStates[process])]
            for event in run.events where event.process == process {
                if event.isCounted { history.append(history[history.count - 1]) }
                history[history.count - 1].merge(try assignments(event.state)) { _, new in new }
            }
            variables.append(history)
        }
        while true {
            let next: Comparison = try comparison()
            alternatives[alternatives.count - 1].append(next)
            switch tokens.popFirst() {
            case nil: return
            case "and", "∧", ",": break
            case "or", "∨": alternatives.append([])
            default: throw malformed
            }
        }
    }

    func holds(in cut: [Int]) -> Bool { alternatives.contains { $0.allSatisfy { $0(cut) } } }

    private var malformed: RunError {
        RunError(
            line,
            "compare sums of variables and whole numbers, without parentheses, like \"predicate: x = 1 and |y - z| <= 5 or x > y\""
        )
    }

    private static func isWord(_ character: Character) -> Bool {
        character.isLetter || character.isNumber || "._".contains(character)
    }

    private static func tokens(_ text: String) -> [String] {
        var (tokens, previous): ([String], Character) = ([], " ")
        for character in text.lowercased() {
            if isWord(character) && isWord(previous) || character == "=" && "<>=!".contains(previous) {
                tokens[tokens.count - 1].append(character)
            } else if character != " " {
                tokens.append(character == "−" ? "-" : String(character))
            }
            previous = character
        }
        return tokens
    }

    private static func number(_ word: String) -> Int? {
        word.amount ?? ["false", "true"].firstIndex(of: word)
    }

    private func assignments(_ state: String?) throws -> [String: Int] {
        var rest: ArraySlice<String> = Self.tokens(state ?? "").filter { $0 != "," }[...]
        var values: [String: Int] = [:]
        while let name = rest.popFirst() {
            let isNegative: Bool = rest.starts(with: ["=", "-"])
            guard rest.first == "=", let value = rest.dropFirst(isNegative ? 2 : 1).first.flatMap(Self.number)
            else {
                throw RunError(
                    line, "a predicate needs states like \"state x=1, y=true\", not \"\(state ?? "")\"")
            }
            values[name] = isNegative ? -value : value
            rest.removeFirst(isNegative ? 3 : 2)
        }
        return values
    }

    private mutating func comparison() throws -> Comparison {
        let left: Term = try sum()
        let signs: [Int] =
            switch tokens.popFirst() {
            case "=", "==": [0]
            case "!=", "≠": [-1, 1]
            case "<": [-1]
            case ">": [1]
            case "<=", "≤": [-1, 0]
            case ">=", "≥": [0, 1]
            default: throw malformed
            }
        let right: Term = try sum()
        return { signs.contains((left($0) - right($0)).signum()) }
    }

    private mutating func sum() throws -> Term {
        var terms: [Term] = [try term()]
        while tokens.first == "+" || tokens.first == "-" { terms.append(try term()) }
        return { [terms] cut in terms.reduce(0) { $0 + $1(cut) } }
    }

    private mutating func term() throws -> Term {
        guard let token = tokens.popFirst() else { throw malformed }
        switch token {
        case "+": return try term()
        case "-":
            let inner: Term = try term()
            return { -inner($0) }
        case "|":
            let inner: Term = try sum()
            guard tokens.popFirst() == "|" else { throw malformed }
            return { abs(inner($0)) }
        default:
            guard token.allSatisfy(Self.isWord) else { throw malformed }
            guard let number = Self.number(token) else { return try variable(token) }
            return { _ in number }
        }
    }

    private func variable(_ token: String) throws -> Term {
        let histories: [[Int]] = zip(processes, variables).map { process, history in
            let name = String(token.trimmingPrefix(process.lowercased() + "."))
            return history.compactMap { $0[name] }
        }
        let owners: [Int] = histories.indices.filter { !histories[$0].isEmpty }
        guard owners.count <= 1 else {
            throw RunError(
                line, "several processes have \(token); write it like \(processes[owners[0]]).\(token)")
        }
        guard let owner = owners.first, histories[owner].count == variables[owner].count else {
            throw RunError(
                line,
                "\(token) has no initial value; give it a \"state\" before the first event of its process")
        }
        return { histories[owner][$0[owner]] }
    }
}
