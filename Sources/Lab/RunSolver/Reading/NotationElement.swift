/// One kind of thing that a student can type.
enum NotationElement: Hashable {
    case setting(Setting.Key)
    case verb(Statement.Verb)
    /// A word of the `explore` line.
    case question(String)
    /// The arrival of a marker, a sequence number, a proposal or an agreed priority.
    case control(String)
    case initialVector, time, amount, senders, receivers, separator

    var title: String {
        switch self {
        case .setting(let key): "\"\(key):\""
        case .verb(let verb): "\"\(verb)\""
        case .question(let word): "\"explore: \(word)\""
        case .control(let word): "\"receive \(word)\""
        case .initialVector: "initial vectors"
        case .time: "times, except to order the events"
        case .amount: "amounts"
        case .senders: "\"from\""
        case .receivers: "\"to\""
        case .separator: "\"---\""
        }
    }
}

extension RunText {
    /// The kind of protocol message that a statement receives, unless the application has a message of that name.
    func control(in statement: Statement) -> String? {
        guard [.receive, .deliver, .buffer].contains(statement.verb),
            let word = statement.words.first?.lowercased(),
            ["marker", "order", "proposal", "agreed", "final"].contains(word)
        else { return nil }
        let isSent: Bool = statements.contains {
            [.send, .multicast].contains($0.verb) && $0.words.first?.lowercased() == word
        }
        return isSent && word != "marker" ? nil : word
    }

    /// A sentence that names everything in the text that is not among `used`. Nil if there is nothing.
    func unusedNote(using used: [NotationElement]) -> String? {
        var lines: [NotationElement: Set<Int>] = separators.isEmpty ? [:] : [.separator: Set(separators)]
        for setting in settings {
            let elements: [NotationElement] =
                setting.key == .explore
                ? setting.words.map { .question($0.lowercased()) } : [.setting(setting.key)]
            for element in elements { lines[element, default: []].insert(setting.line) }
        }
        for statement in statements {
            for element in elements(of: statement) { lines[element, default: []].insert(statement.line) }
        }
        let unused: [String] = lines.filter { !used.contains($0.key) }.map { element, numbers in
            "\(element.title) (line\(numbers.count == 1 ? "" : "s") \(numbers.sorted().map(String.init).listed))"
        }
        return unused.isEmpty ? nil : "Not used in these answers: \(unused.sorted().joined(separator: "; "))."
    }

    private func elements(of statement: Statement) -> [NotationElement] {
        var elements: [NotationElement] = [.verb(statement.verb)]
        if statement.verb == .clock, statement.words.count > 1 { elements = [.initialVector] }
        // In Paxos, "proposal" and a number after a message's name belong to a ballot.
        if self[.acceptors] == nil {
            if statement.stamp == nil, let word = control(in: statement) { elements = [.control(word)] }
            if statement.sendsMarker {
                elements = [.verb(.snapshot)]
            } else if [.send, .multicast].contains(statement.verb), statement.words.count > 1 {
                elements.append(.amount)
            }
        }
        if statement.time != nil { elements.append(.time) }
        if statement.from != nil { elements.append(.senders) }
        if statement.to != nil { elements.append(.receivers) }
        return elements
    }
}
