/// Brings the statements of a Paxos run into one form: a ballot is one word, and a written reply follows its request's arrival.
struct PaxosNotation {
    private(set) var statements: [Statement] = []
    private(set) var assumptions: [String] = []

    private static let fillers: Set<String> = [
        "proposal", "ballot", "number", "value", "with", "for", "request", "message",
    ]
    private static let blanks: Set<String> = ["none", "nothing", "null", "nil", "-", "⊥", "∅"]

    private static let responses: Set<String> = ["response", "reply"]

    static func isMessage(_ word: String) -> Bool {
        responses.contains(word.lowercased()) || Statement.Verb(word: word)?.hasBallot == true
    }

    init(_ text: RunText) throws {
        let typed: [Statement] = text.statements.map(Self.plain)
        let pairs: [String] = typed.filter {
            $0.verb == .prepare && $0.words.count == 2
                && (Int($0.words[1]) != nil || $0.words[1].isSame(as: $0.process))
        }.map { $0.words.joined(separator: ".") }
        for var statement in typed {
            statement = try resolvingResponse(statement)
            var place: Int = 0
            while place + 1 < statement.words.count {
                let pair: String = statement.words[place...place + 1].joined(separator: ".")
                let isGiven: Bool = [(.promised, 0, 2), (.accepted, 0, 3), (.promise, 1, 4)].contains {
                    (form: (Statement.Verb, Int, Int)) in
                    form == (statement.verb, place, statement.words.count)
                }
                if isGiven || pairs.contains(where: pair.isSame) {
                    statement.words.replaceSubrange(place...place + 1, with: [pair])
                }
                place += 1
            }
            try add(statement)
        }
    }

    private static func plain(_ typed: Statement) -> Statement {
        var statement: Statement = typed
        if statement.words.count > 1 { statement.words.removeAll { fillers.contains($0.lowercased()) } }
        statement.words += (statement.stamp ?? []).map(String.init)
        statement.stamp = nil
        if let verb = statement.words.first.flatMap(Statement.Verb.init(word:)), verb.hasBallot {
            if [.send, .multicast].contains(typed.verb) {
                statement.verb = verb
                statement.words.removeFirst()
            } else if typed.verb != .input {
                statement.words[0] = verb.rawValue
            }
        }
        if statement.verb == .input, statement.words.count == 2 { statement.verb = .accept }
        if statement.verb == .promise,
            let blank = statement.words.firstIndex(where: { blanks.contains($0.lowercased()) })
        {
            statement.words[blank...] = ["none"]
        }
        return statement
    }

    /// `A -> P: response(3, x)` names neither its kind nor its ballot. It grants the latest request of P.
    private func resolvingResponse(_ typed: Statement) throws -> Statement {
        guard typed.verb == .send, Self.responses.contains(typed.words.first?.lowercased() ?? "") else {
            return typed
        }
        guard
            let request = statements.last(where: {
                [.prepare, .accept].contains($0.verb) && typed.to?.contains(where: $0.process.isSame) == true
            })
        else { throw typed.error("a response must go to a proposer that has sent a request") }
        var reply: Statement = typed
        reply.verb = request.verb == .prepare ? .promise : .accepted
        reply.words.replaceSubrange(...0, with: request.words.prefix(1))
        return Self.plain(reply)
    }

    private func last(_ verbs: [Statement.Verb], of ballot: String?) -> Int? {
        statements.lastIndex { verbs.contains($0.verb) && $0.words.first?.sortKey == ballot?.sortKey }
    }

    private mutating func add(_ typed: Statement) throws {
        var reply: Statement = typed
        var requests: [Statement.Verb] = []
        switch reply.verb {
        case .promise, .promised: (reply.verb, requests) = (.promise, [.prepare])
        case .accept, .accepted: (reply.verb, requests) = (.accepted, [.accept])
        case .nack:
            requests = [.prepare, .accept]
            if let named = requests.first(where: { $0.rawValue == reply.words.first }) {
                requests = [named]
                reply.words.removeFirst()
            }
        default: break
        }
        guard let ballot = reply.words.first, let index = last(requests, of: ballot),
            typed.verb != .accept || !statements[index].process.isSame(as: typed.process)
        else {
            guard typed.verb != .promise, typed.verb != .nack else {
                throw typed.error(
                    "no earlier line sends a request with this ballot; for an initial state, write \"promised 5\""
                )
            }
            return statements.append(typed)
        }
        let request: Statement = statements[index]
        guard (reply.to ?? []).allSatisfy(request.process.isSame) else {
            throw typed.error("ballot \(ballot) belongs to \(request.process), which gets the replies")
        }
        let arrival = Statement(
            line: typed.line, process: typed.process, verb: .receive, words: [request.verb.rawValue, ballot],
            time: typed.time, part: typed.part)
        if !statements[index...].contains(where: {
            $0.verb == .receive && $0.process.isSame(as: typed.process)
                && $0.words.starts(with: arrival.words)
        }) {
            statements.append(arrival)
        }
        (reply.isReply, reply.to) = (true, nil)
        statements.append(reply)
        // A promise may report a ballot from before the run.
        let vote = [String](reply.words.dropFirst())
        guard reply.verb == .promise, vote.count == 2, last([.prepare, .accept], of: vote[0]) == nil,
            !statements.contains(where: { $0.verb == .accepted && $0.process.isSame(as: typed.process) })
        else { return }
        statements.insert(
            Statement(line: typed.line, process: typed.process, verb: .accepted, words: vote), at: 0)
        assumptions.append(
            "\(typed.process) accepted (\(vote.listed)) before the run, as its promise reports.")
    }
}
