/// Rewrites the notations of exercise sheets into the plain statements of a run.
enum CourseNotation {
    /// Whether a `#` after this text numbers a ballot. Otherwise it starts a comment.
    static func expectsBallot(after text: String) -> Bool {
        guard text.last(where: { $0 != " " && $0 != "(" })?.isLetter == true,
            let word = text.lowercased().split(whereSeparator: { !$0.isLetter }).last
        else { return false }
        return ["proposal", "ballot"].contains(word) || Statement.Verb(word: String(word))?.hasBallot == true
    }

    /// A state is free text up to the next semicolon, so it becomes one quoted word.
    static func quotingStates(in line: String) -> String {
        line.split(separator: ";", omittingEmptySubsequences: false).map { part -> String in
            let starts: [String.Index] =
                [part.startIndex] + part.indices.filter { ":,".contains(part[$0]) }.map(part.index(after:))
            for start in starts where !part.contains("\"") {
                let words: [Substring] = part[start...].split(separator: " ")
                guard words.count > 1, words[0].lowercased() == "state", words[1] != "from" else { continue }
                return
                    "\(part[..<start]) state \"\(words.dropFirst(words[1] == "=" ? 2 : 1).joined(separator: " "))\""
            }
            return String(part)
        }.joined(separator: ";")
    }

    /// Says how the parts of a line are read that may mean more to its author. `kept` is the line without its comment.
    static func caveats(of line: Substring, kept: String, number: Int) -> [String] {
        var notes: [String] = []
        if kept.contains(where: \.isLetter), line.hasPrefix(kept + "#"),
            line.dropFirst(kept.count + 1).first?.isNumber == true
        {
            notes.append("In line \(number), # starts a comment, although a number follows it.")
        }
        if kept.contains("-"),
            kept.lowercased().split(whereSeparator: " :;,=".contains).contains(where: {
                $0.hasPrefix("r-multicast")
            })
        {
            notes.append("R-multicast relays only the copies that a line like \"receive m from P2\" shows.")
        }
        if kept.split(separator: ";").contains(where: { part in
            part.drop { !"([{".contains($0) }.prefix { !")]}".contains($0) }.count { $0 == "=" } > 1
                && !part.contains("state")
        }) {
            notes.append("Values in brackets are read by their position, not by the names before \"=\".")
        }
        return notes
    }

    /// Reads `acceptors: 3` as A1 to A3, and `processes: 3` as P1 to P3.
    static func expandingCount(_ words: [String], of key: Setting.Key) -> [String] {
        guard key == .acceptors || key == .processes, words.count == 1, let count = Int(words[0]), count > 1
        else { return words }
        // One name above the limit is enough to have the line rejected.
        return (1...min(count, RunLimits.processes + 1)).map { "\(key == .acceptors ? "A" : "P")\($0)" }
    }

    private static let roles: Set<String> = [
        "process", "node", "server", "site", "replica", "acceptor", "proposer",
    ]

    /// Reads `Process 1` as `P1`, and `acceptor A` as `A`.
    static func joiningNames(_ tokens: [String], in line: String) -> [String] {
        var joined: [String] = []
        for token in tokens {
            if let role = joined.last, roles.contains(role.lowercased()), line.contains("\(role) \(token)"),
                token.first?.isLetter == true || Int(token) != nil, token.dropFirst().allSatisfy(\.isNumber)
            {
                joined[joined.count - 1] = Int(token) == nil ? token : role.prefix(1).uppercased() + token
            } else {
                joined.append(token)
            }
        }
        return joined
    }

    /// Removes `at 4`, `at time 4` or `at t=4` from an event, and returns the time.
    static func takeTime(from tokens: inout [String]) -> Double? {
        guard let start = tokens.lastIndex(where: "at".isSame), start > 0,
            let end = tokens[(start + 1)...].firstIndex(where: {
                !["time", "t", ":"].contains($0.lowercased())
            }),
            let time = Double(tokens[end].trimmingPrefix("t")), (0...Double(RunLimits.number)).contains(time)
        else { return nil }
        tokens.removeSubrange(start...end)
        return time
    }

    /// Removes `with 7` or `with timestamp (1,0,2)` from an event, and returns the numbers.
    static func takeStamp(from tokens: inout [String]) -> [Int]? {
        guard let start = tokens.firstIndex(where: "with".isSame) else { return nil }
        let numbers: ArraySlice<String> = tokens[(start + 1)...]
            .drop { ["timestamp", "vector", "clock"].contains($0.lowercased()) }.prefix { $0.amount != nil }
        guard !numbers.isEmpty else { return nil }
        tokens.removeSubrange(start..<numbers.endIndex)
        return numbers.compactMap(\.amount)
    }

    /// Adds the receive events of lines like `P1 -> P2: m`, unless the run has them elsewhere.
    static func receivingArrows(in text: RunText) throws -> [Statement] {
        try text.statements.flatMap { send -> [Statement] in
            guard send.isArrow else { return [send] }
            let receivers: [String] =
                try text.receivers(of: send)?.map { text.processes[$0] }
                ?? text.processes.filter { !$0.isSame(as: send.process) }
            let implied: [String] = receivers.filter { receiver in
                !text.statements.contains {
                    [.receive, .buffer].contains($0.verb) && $0.process.isSame(as: receiver)
                        && $0.words.contains(where: (send.words.first ?? "").isSame)
                }
            }
            return [send]
                + implied.map {
                    Statement(
                        line: send.line, process: $0, verb: .receive, words: Array(send.words.prefix(1)),
                        from: [send.process])
                }
        }
    }

    /// Turns the local events that `messages: a -> b` connects into sends and receives.
    static func connect(_ statements: inout [Statement], by setting: Setting) throws {
        var connected: Set<Int> = []
        for (start, end) in try setting.arrows(like: "messages: a -> e, f -> c") {
            let ends: [Int] = try [start, end].map { name in
                guard
                    let index = statements.firstIndex(where: {
                        ($0.name ?? ($0.verb == .local ? $0.words.last : nil))?.isSame(as: name) == true
                    })
                else {
                    throw RunError(
                        setting.line, "there is no event \(name); list it like \"P1: events \(name)\"")
                }
                return index
            }
            let (send, receive, message): (Statement, Statement, String) = (
                statements[ends[0]], statements[ends[1]], "m_\(start)"
            )
            for (index, name) in zip(ends, [start, end]) where connected.insert(index).inserted {
                var event: Statement = statements[index]
                guard event.verb == .local else {
                    throw RunError(
                        setting.line,
                        "\(name) already has a verb; to connect it, list it like \"\(event.process): events \(name)\""
                    )
                }
                event.words.removeAll { Statement.Verb(word: $0) == .local }
                try event.require(words: 0...(event.name == nil ? 1 : 0), like: "local a; local b")
            }
            guard receive.verb != .receive else {
                throw RunError(
                    setting.line,
                    "\(end) receives two messages; split it into two events, which clocks then count separately"
                )
            }
            if send.verb == .receive {
                statements[ends[0]].alsoSends = (message, (send.alsoSends?.to ?? []) + [receive.process])
            } else {
                statements[ends[0]] = Statement(
                    line: send.line, process: send.process, name: start, verb: .send, words: [message],
                    to: (send.to ?? []) + [receive.process], time: send.time)
            }
            statements[ends[1]] = Statement(
                line: receive.line, process: receive.process, name: end, verb: .receive, words: [message],
                time: receive.time, alsoSends: receive.to.map { (receive.words[0], $0) })
        }
    }
}
