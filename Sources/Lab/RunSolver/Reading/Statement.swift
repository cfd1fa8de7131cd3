/// One thing that a process does, before its names are resolved: `P1: a = send m1 to P2`.
struct Statement {
    enum Verb: String, CaseIterable {
        case local, send, multicast, receive, deliver, buffer, crash, restart, view, snapshot
        case balance, clock, priority, input, prepare, accept, promised, accepted
        case state, increment, queue, promise, nack, decide, request, enter, exit

        var hasBallot: Bool { [.prepare, .accept, .promised, .accepted, .promise, .nack].contains(self) }
        var isEvent: Bool {
            ![.balance, .clock, .priority, .input, .state, .increment, .queue].contains(self)
        }

        private static let synonyms: [String: Verb] = [
            "event": .local, "internal": .local, "step": .local, "instruction": .local, "sent": .send,
            "transfer": .send, "broadcast": .multicast, "b-multicast": .multicast, "r-multicast": .multicast,
            "recv": .receive, "rcv": .receive, "received": .receive, "get": .receive, "delivered": .deliver,
            "crashes": .crash, "fail": .crash, "recover": .restart, "install": .view, "record": .snapshot,
            "start": .snapshot, "initiate": .snapshot, "has": .balance, "want": .input, "value": .input,
            "propose": .input, "vector": .clock, "reject": .nack, "prepare_ok": .promise,
            "accept_ok": .accepted, "learn": .decide,
        ]

        /// Verbs that are also common names of messages and events.
        static let names: Set<String> = [
            "state", "increment", "queue", "promise", "nack", "decide", "request", "enter", "exit", "propose",
            "vector", "reject", "learn",
        ]

        init?(word: String) {
            let word: String = word.lowercased()
            let stem: String = word.hasSuffix("s") ? String(word.dropLast()) : word
            guard let verb = Self.synonyms[word] ?? Verb(rawValue: stem) ?? Self.synonyms[stem] else {
                return nil
            }
            self = verb
        }
    }

    let line: Int
    let process: String
    var name: String?
    var verb: Verb
    /// The words between the verb and `to` or `from`.
    var words: [String] = []
    var to: [String]?
    var from: [String]?
    /// The real time of `at 4`.
    var time: Double?
    /// The timestamp of `receive m with (1,0)`.
    var stamp: [Int]?
    /// The number of `---` lines before it.
    var part: Int = 0
    /// Whether it is written as `P1 -> P2: m`.
    var isArrow: Bool = false
    /// Whether it is written as in `S1: p1 a1x`.
    var isRowEntry: Bool = false
    /// Whether it states an acceptor's reply, which the solver checks.
    var isReply: Bool = false
    /// The message that a receive event also sends, as b does in `messages: a -> b, b -> c`.
    var alsoSends: (message: String, to: [String])?

    var sendsMarker: Bool {
        [.send, .multicast].contains(verb) && ["marker", "markers"].contains(words.first?.lowercased())
    }

    func error(_ reason: String) -> RunError { RunError(line, reason) }

    /// Throws unless the statement has the given form, so that no word is silently ignored.
    func require(
        words count: ClosedRange<Int>, to allowsTo: Bool = false, from allowsFrom: Bool = false,
        like example: String
    ) throws {
        guard count.contains(words.count), to.map({ allowsTo && !$0.isEmpty }) ?? true,
            from.map({ allowsFrom && !$0.isEmpty }) ?? true
        else {
            let typed: [String] = [
                [verb.rawValue], words, to.map { ["to"] + $0 } ?? [], from.map { ["from"] + $0 } ?? [],
            ].flatMap { $0 }
            throw error(
                "cannot read \"\(typed.prefix(12).joined(separator: " "))\"; write it like \"\(process): \(example)\""
            )
        }
    }

    /// The only word, as a number.
    func number() throws -> Int {
        try require(words: 1...1, like: "\(verb) 10")
        guard let number = words[0].amount else {
            throw error("\(verb) must be a whole number from 0 to \(RunLimits.number), not \"\(words[0])\"")
        }
        return number
    }
}

/// A line about the whole run, such as `processes: P1, P2` or `cut C: a, b`.
struct Setting {
    enum Key: String, CaseIterable {
        case title, show, processes, channels, sequencer, cut, cuts, linearization, acceptors, quorum, rounds
        case proposers, learners, messages, vector, ticks, compare, explore, without, limit, drop, delay,
            forever, latency, lamport, timestamps, predicate, checkpoints
    }

    let line: Int
    let key: Key
    /// The words between the key and the colon.
    let name: String
    let words: [String]
    /// The line as it is typed.
    var text: String = ""

    /// The pairs of a list like `a -> b, c <-> d`.
    func arrows(like example: String) throws -> [(String, String)] {
        try stride(from: 0, to: words.count, by: 3).flatMap { start -> [(String, String)] in
            let arrow = [String](words[start...].prefix(3))
            guard arrow.count == 3, ["to", "↔"].contains(arrow[1].lowercased()),
                !arrow[0].isSame(as: arrow[2])
            else {
                throw RunError(line, "write arrows with two different ends, like \"\(example)\"")
            }
            return [(arrow[0], arrow[2])] + (arrow[1] == "↔" ? [(arrow[2], arrow[0])] : [])
        }
    }
}

extension String {
    /// Names are compared without regard to case.
    func isSame(as other: String) -> Bool { lowercased() == other.lowercased() }

    /// The number in `20`, `$20` or `20€`.
    var amount: Int? {
        Int(filter { !$0.isCurrencySymbol }).flatMap { (0...RunLimits.number).contains($0) ? $0 : nil }
    }

    /// A key that sorts digits by value, so that P2 precedes P10 and ballot 9.2 precedes 10.1.
    var sortKey: String {
        var (key, digits): (String, String) = ("", "")
        for character in lowercased() + " " {
            if character.isASCII, character.isNumber {
                digits.append(character)
                continue
            }
            if !digits.isEmpty {
                key += String(repeating: "0", count: Swift.max(0, RunLimits.nameLength - digits.count))
            }
            key += digits + String(character)
            digits = ""
        }
        return key
    }
}
