import TextForms

extension Statement {
    /// Reads the tokens of one event.
    static func read(_ typed: [String], of process: String, line: Int) throws -> Statement {
        var tokens: [String] = typed
        let time: Double? = CourseNotation.takeTime(from: &tokens)
        let isNamed: Bool =
            tokens.count > 2 && tokens[1] == ":"
            && (Statement.Verb(word: tokens[0]) == nil || Statement.Verb(word: tokens[2]) != nil)
        var rest = [String](tokens.dropFirst(isNamed ? 2 : 0))
        let word: String = rest.removeFirst()
        guard let verb = Statement.Verb(word: word) else {
            let hint: String = NearestName.hint(
                word.lowercased(), in: Statement.Verb.allCases.map(\.rawValue))
            let help: String =
                "; use a verb such as send, multicast or receive, or \"local \(word)\" for a local event"
            throw RunError(line, "\"\(word)\" is not an event" + (hint.isEmpty ? help : hint))
        }
        var statement = Statement(
            line: line, process: process, name: isNamed ? tokens[0] : nil, verb: verb, time: time)
        if verb == .receive { statement.stamp = CourseNotation.takeStamp(from: &rest) }
        if rest.count > 1, ["a", "an", "the"].contains(rest[0].lowercased()),
            ["message", "marker"].contains(rest[1].lowercased()) || Verb(word: rest[1])?.hasBallot == true
        {
            rest.removeFirst()
        }
        // The n and the v of "accept n=2 v=x" only name the arguments.
        if verb.hasBallot || rest.first.flatMap(Verb.init(word:))?.hasBallot == true {
            while let place = rest.lastIndex(of: ":"), place > 0, rest[place - 1].allSatisfy(\.isLetter),
                Verb(word: rest[place - 1])?.hasBallot != true
            { rest.removeSubrange(place - 1...place) }
        }
        if [.deliver, .receive, .view].contains(verb), rest.count > 1, rest.first?.lowercased() == "view" {
            statement.verb = .view
            rest.removeFirst()
        }
        for word in rest where word != ":" {
            if verb.hasBallot, statement.to != nil, word.isSame(as: "with") {
                throw statement.error("put the value before \"to\", like \"accept 5 x to A, B\"")
            } else if word.isSame(as: "to"), statement.to == nil {
                statement.to = []
            } else if word.isSame(as: "from"), statement.from == nil {
                statement.from = []
            } else if statement.from != nil {
                statement.from?.append(word)
            } else if statement.to != nil {
                statement.to?.append(word)
            } else {
                statement.words.append(word)
            }
        }
        if statement.words.count > 1, ["message", "the"].contains(statement.words[0].lowercased()) {
            statement.words.removeFirst()
        }
        return statement
    }
}
