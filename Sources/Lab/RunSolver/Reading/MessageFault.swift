/// A line like `drop: m from P1 to P2` or `delay: accept 3 to A`, which changes the typed run.
struct MessageFault {
    let setting: Setting
    private let name: String
    private let sender: Int?
    private let receiver: Int?

    var isDrop: Bool { setting.key == .drop }
    var unmatched: RunError {
        RunError(
            setting.line,
            "no such message arrives in this run; write it like \"\(setting.key): m from P1 to P2\"")
    }

    static func all(in text: RunText) throws -> [MessageFault] {
        try text.settings.filter { $0.key == .drop || $0.key == .delay }.map { setting in
            var words: [String] = setting.words
            func take(after keywords: String...) throws -> Int? {
                guard let place = words.dropLast().firstIndex(where: { keywords.contains($0.lowercased()) })
                else { return nil }
                defer { words.removeSubrange(place...place + 1) }
                return try text.process(words[place + 1], line: setting.line)
            }
            let (sender, receiver): (Int?, Int?) = (try take(after: "from"), try take(after: "to", "at"))
            return MessageFault(
                setting: setting, name: words.joined(separator: " "), sender: sender, receiver: receiver)
        }
    }

    func matches(_ message: MessageAddress) -> Bool {
        name.isSame(as: message.words.joined(separator: " ")) && sender ?? message.sender == message.sender
            && receiver ?? message.receiver == message.receiver
    }
}

/// Identifies one arrow of a diagram.
struct MessageAddress {
    let words: [String]
    let sender: Int
    let receiver: Int

    func text(_ processes: [String]) -> String {
        (words + ["from", processes[sender], "to", processes[receiver]]).map(\.quotedIfNeeded).joined(
            separator: " ")
    }
}

extension TypedRun {
    /// The message that arrives in an event. Later messages of the same name on one channel are numbered from 2.
    func address(of event: Event) -> MessageAddress? {
        func address(_ sender: Int, _ words: [String]) -> MessageAddress {
            MessageAddress(words: words, sender: sender, receiver: event.process)
        }
        switch event.action {
        case .receive(let number):
            let message: Message = messages[number]
            let rank: Int = messages[...number].count {
                $0.name == message.name && $0.sender == message.sender && $0.receivers.contains(event.process)
            }
            let relay: Int? = event.statement.from?.first.flatMap { processes.firstIndex(where: $0.isSame) }
            return address(relay ?? message.sender, [message.name] + (rank > 1 ? ["\(rank)"] : []))
        case .marker(let sender): return address(sender, ["marker"])
        case .order(let number): return address(sequencer, ["order", messages[number].name])
        case .proposal(let number, let sender): return address(sender, ["proposal", messages[number].name])
        case .agreed(let number): return address(messages[number].sender, ["agreed", messages[number].name])
        default: return nil
        }
    }

    /// Removes an arrival, or moves it behind the next event of its process.
    mutating func apply(_ fault: MessageFault) throws {
        let matching: [Int] = processes.indices.filter { process in
            events.contains { $0.process == process && address(of: $0).map(fault.matches) == true }
        }
        guard !matching.isEmpty else { throw fault.unmatched }
        for process in matching {
            guard
                let index = events(of: process).first(where: {
                    address(of: events[$0]).map(fault.matches) == true
                })
            else { continue }
            var event: Event = events.remove(at: index)
            let name: String = address(of: event)?.text(processes) ?? ""
            func next() -> Int? { events(of: process).first { $0 >= index } }
            if case .receive(let message) = event.action,
                let delivery = first(.deliver(message), at: process), delivery >= index,
                fault.isDrop || delivery == next()
            {
                events.remove(at: delivery)
                event.delivered = message
            }
            if fault.isDrop || next().map({ events[$0].action }) == .crash {
                switch event.action {
                case .receive, .marker: lost.append(event)
                default:
                    throw RunError(
                        fault.setting.line, "the protocol resends \(name) until it arrives; delay it instead")
                }
                assumptions.append("\(name) is lost.")
            } else {
                assumptions.append(
                    next().map { "\(name) is delayed until after \(sentence($0))." }
                        ?? "\(name) already arrives last, so a delay changes nothing.")
                event.statement.time = nil
                events.insert(event, at: next().map { $0 + 1 } ?? index)
            }
        }
        for (index, event) in events.enumerated() {
            if case .send(let message) = event.action { messages[message].event = index }
        }
    }

    func isLost(_ action: Action, at process: Int) -> Bool {
        lost.contains { $0.action == action && $0.process == process }
    }
}
