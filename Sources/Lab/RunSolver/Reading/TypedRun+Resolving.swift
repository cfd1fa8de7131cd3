import TextForms

extension TypedRun {
    init(_ text: RunText) throws {
        self.text = text
        try text.allow(
            [
                .channels, .sequencer, .cut, .cuts, .linearization, .messages, .ticks, .compare, .explore,
                .without, .drop, .delay, .timestamps, .predicate, .checkpoints,
            ], in: "a run without \"acceptors:\"")
        if let setting = text[.sequencer] {
            sequencer = try text.process(setting.words.joined(separator: " "), line: setting.line)
        }
        for statement in text.statements { try add(statement) }
        guard !events.isEmpty || text.rule != nil else {
            throw RunError(nil, "the run has initial values but no events")
        }
        // A receive may be typed before its send, and a send before the members of its view.
        for index in events.indices where events[index].statement.verb == .view { try resolveView(index) }
        for index in events.indices where [.send, .multicast].contains(events[index].statement.verb) {
            try resolveSend(index)
        }
        for index in events.indices { try resolveSendOnReceive(index) }
        for index in events.indices
        where [.receive, .deliver, .buffer].contains(events[index].statement.verb) {
            try resolveReceive(index)
        }
        for message in messages where message.receivers.isEmpty {
            throw events[message.event].statement.error(
                "\(message.name) has no receiver; add \"to\" and a process")
        }
        for fault in try MessageFault.all(in: text) { try apply(fault) }
        try nameEvents()
        try scheduleEvents()
    }

    private mutating func add(_ statement: Statement) throws {
        let process: Int = try text.process(statement.process, line: statement.line)
        if let crash = first(.crash, at: process) {
            throw statement.error(
                """
                \(processes[process]) has crashed in line \(events[crash].statement.line) and can take no \
                further step
                """
            )
        }
        var (parts, action): ([Statement], Action) = ([statement], .local)
        switch statement.verb {
        case .state: return try setState(statement, of: process)
        case _ where statement.sendsMarker: return try addMarkers(statement, of: process)
        case .clock
        where statement.words.count > 1 && events(of: process).isEmpty && initialVectors[process] == nil:
            try statement.require(words: 1...Int.max, like: "clock (1,0,2)")
            initialVectors[process] = try text.vector(statement.words, line: statement.line)
            return
        case .queue, .request, .enter, .exit:
            throw statement.error("\"\(statement.verb)\" has no meaning in a run with messages")
        case .balance, .clock, .priority, .increment:
            guard events(of: process).isEmpty, initial[statement.verb]?[process] == nil else {
                throw statement.error(
                    "set the \(statement.verb) of \(processes[process]) once, before its first event")
            }
            initial[statement.verb, default: [:]][process] = try statement.number()
            return
        case .input, .prepare, .accept, .promised, .accepted, .restart, .promise, .nack, .decide:
            throw statement.error(
                "\"\(statement.verb)\" needs a line like \"acceptors: A, B, C\" for Paxos"
                    + (statement.verb == .input ? ", or \"rounds: 2\" for synchronous consensus" : ""))
        case .crash, .snapshot:
            parts[0].words.removeAll {
                ["a", "its", "own", "local", "state", "snapshot"].contains($0.lowercased())
            }
            try parts[0].require(words: 0...0, like: statement.verb.rawValue)
            action = statement.verb == .crash ? .crash : .snapshot
        case .local:
            parts[0].words.removeAll { Statement.Verb(word: $0) == .local }
            try parts[0].require(words: 0...(statement.name == nil ? 1 : 0), like: "local a; local b")
            parts[0].name = statement.name ?? parts[0].words.first
        case .receive, .deliver, .buffer:
            guard statement.words.count > 1, statement.name == nil, text.control(in: statement) == nil else {
                break
            }
            parts = statement.words.map { word in
                var part: Statement = statement
                part.words = [word]
                return part
            }
        case .send, .multicast, .view: break
        }
        events += parts.map { Event(statement: $0, process: process, action: action) }
        guard events.count <= RunLimits.events else {
            throw statement.error("a run can have at most \(RunLimits.events) events")
        }
    }

    private mutating func assume(_ sentence: String) {
        if !assumptions.contains(sentence) { assumptions.append(sentence) }
    }

    private mutating func setState(_ statement: Statement, of process: Int) throws {
        try statement.require(words: 1...1, like: "state x=1")
        for part in statement.words[0].lowercased().split(separator: ",").dropFirst()
        where !part.contains("=") {
            if let word = part.split(separator: " ").first, let verb = Statement.Verb(rawValue: String(word)),
                verb.isEvent, !Statement.Verb.names.contains(verb.rawValue)
            {
                throw statement.error("a state extends to the next semicolon, so put one before \"\(verb)\"")
            }
        }
        let last: Int? = events(of: process).last
        guard last.map({ events[$0].state == nil }) ?? (initialStates[process] == nil) else {
            throw statement.error(
                "only an event changes a state; put \"local\" between two states, or join them like \"state x=1, y=2\""
            )
        }
        if let last {
            events[last].state = statement.words[0]
        } else {
            initialStates[process] = statement.words[0]
        }
    }

    /// A typed `send marker` starts the snapshot, or repeats what the recording just before it implies.
    private mutating func addMarkers(_ statement: Statement, of process: Int) throws {
        try statement.require(words: 1...1, to: true, like: "send marker")
        _ = try text.receivers(of: statement)
        assume(
            "\"send marker\" stands for the markers that a process sends on all its channels when it records its state."
        )
        let recorded: ArraySlice<Statement> = events(of: process).map { events[$0].statement }.drop {
            $0.verb != .snapshot && text.control(in: $0) != "marker"
        }
        if recorded.isEmpty {
            try add(
                Statement(
                    line: statement.line, process: statement.process, name: statement.name, verb: .snapshot,
                    time: statement.time))
        } else if text.rule == .markerFirst {
            assume("The arrival of a marker, not its typed send, decides which messages precede it.")
        } else if recorded.contains(where: { [.send, .multicast].contains($0.verb) }) {
            throw statement.error(
                "a process that has recorded its state sends its markers before any message, unless you add \"without: marker-first\""
            )
        }
    }

    private mutating func resolveView(_ index: Int) throws {
        let statement: Statement = events[index].statement
        try statement.require(words: 1...RunLimits.processes + 1, like: "view V2 {P1, P2}")
        let isNamed: Bool = !processes.contains(where: statement.words[0].isSame)
        let members: [Int] = Set(
            try statement.words.dropFirst(isNamed ? 1 : 0).map { try text.process($0, line: statement.line) }
        ).sorted()
        let name: String =
            isNamed ? statement.words[0] : "{\(members.map { processes[$0] }.joined(separator: ","))}"
        if let known = views.firstIndex(where: {
            $0.name.isSame(as: name) && (members.isEmpty || $0.members == members)
        }) {
            guard first(.view(known), at: events[index].process) == nil else {
                throw statement.error(
                    "\(statement.process) installs view \(name) twice; give each view its own name")
            }
            events[index].action = .view(known)
        } else if members.isEmpty {
            throw statement.error(
                "list the members of \(name) where it first appears, like \"view \(name) {P1, P2}\"")
        } else {
            events[index].action = .view(views.count)
            views.append(View(name: name, members: members))
        }
    }

    /// The view that a process has installed last before an event. Nil stands for the initial view.
    func view(at event: Int) -> Int? {
        for earlier in events[..<event].reversed() where earlier.process == events[event].process {
            if case .view(let view) = earlier.action { return view }
        }
        return nil
    }

    /// A process whose first event installs a view joins with that view, so it is not in the initial one.
    func members(of view: Int?) -> [Int] {
        view.map { views[$0].members }
            ?? processes.indices.filter { process in
                events.first { $0.process == process }?.statement.verb != .view
            }
    }

    private mutating func resolveSend(_ index: Int) throws {
        let (statement, sender): (Statement, Int) = (events[index].statement, events[index].process)
        let amount: Int? = statement.words.last?.amount
        try statement.require(
            words: 0...(amount == nil ? 1 : 2), to: true,
            like: statement.verb == .send ? "send m1 to P2" : "multicast m1")
        guard statement.words.count < 2 || statement.words[0].amount == nil else {
            throw statement.error("send one amount, and write it without separators, like 1000")
        }
        let name: String = statement.words.first ?? statement.name ?? "message"
        let named: [Int]? = try text.receivers(of: statement)
        let isMulticast: Bool = statement.verb == .multicast || statement.to != nil && named == nil
        if let other = messages.first(where: { $0.name.isSame(as: name) && ($0.isMulticast || isMulticast) })
        {
            throw statement.error(
                """
                \(name) is already sent in line \(events[other.event].statement.line); give each \
                multicast its own name
                """
            )
        }
        let receivers: [Int] =
            isMulticast ? Set((named ?? members(of: view(at: index))) + [sender]).sorted() : named ?? []
        events[index].action = .send(messages.count)
        if isMulticast { events[index].delivered = messages.count }
        messages.append(
            Message(
                name: name, sender: sender, event: index, receivers: receivers, isMulticast: isMulticast,
                amount: amount))
    }

    private mutating func resolveSendOnReceive(_ index: Int) throws {
        let event: Event = events[index]
        guard let (name, receivers) = event.statement.alsoSends else { return }
        // The other settings rely on each event having one action.
        let supported: [Setting.Key] = [
            .title, .show, .processes, .limit, .messages, .compare, .cut, .cuts, .linearization, .predicate,
            .checkpoints,
        ]
        if let setting = text.settings.first(where: { !supported.contains($0.key) }) {
            throw RunError(
                setting.line,
                "\"\(setting.key)\" needs separate send and receive events, but \(event.statement.name ?? name) is both"
            )
        }
        assume("An event that both receives and sends counts once. Only clocks and cuts apply to such a run.")
        messages.append(
            Message(
                name: name, sender: event.process, event: index,
                receivers: Set(try receivers.map { try text.process($0, line: event.statement.line) })
                    .sorted(),
                isMulticast: false, amount: nil))
    }

    private func messages(named name: String, in statement: Statement) throws -> [Int] {
        let found: [Int] = messages.indices.filter { messages[$0].name.isSame(as: name) }
        guard !found.isEmpty else {
            let known: [String] = messages.map(\.name) + Statement.Verb.allCases.map(\.rawValue)
            throw statement.error("no process sends \(name)\(NearestName.hint(name, in: known))")
        }
        return found
    }

    private mutating func resolveReceive(_ index: Int) throws {
        let (statement, process): (Statement, Int) = (events[index].statement, events[index].process)
        try statement.require(
            words: (statement.from == nil ? 1 : 0)...(text.control(in: statement) == nil ? 1 : 3), from: true,
            like: "receive m1")
        let sender: Int? = try statement.from.map {
            try text.process($0.joined(separator: " "), line: statement.line)
        }
        if let word = text.control(in: statement) { return try resolveControl(word, index, from: sender) }
        let named: [Int] =
            try statement.words.first.map { try messages(named: $0, in: statement) }
            ?? Array(messages.indices)
        // Any process that has a multicast may relay it.
        let candidates: [Int] = named.filter { number in
            let message: Message = messages[number]
            let isOpen: Bool = events[message.event].statement.to == nil
            let mayBeRelayed: Bool = message.isMulticast && !statement.words.isEmpty
            return (isOpen || message.receivers.contains(process))
                && (sender ?? message.sender == message.sender || mayBeRelayed)
        }
        let fresh: [Int] = candidates.filter { first(.receive($0), at: process) == nil }
        guard let message = fresh.first ?? candidates.last, !fresh.isEmpty || !statement.words.isEmpty else {
            let origin: String = sender.map { " from \(processes[$0])" } ?? ""
            throw statement.error(
                "no \(statement.words.first ?? "further message") is sent\(origin) to \(processes[process])")
        }
        guard fresh.allSatisfy({ messages[$0].sender == messages[message].sender }) else {
            throw statement.error(
                "several processes send \(messages[message].name); add \"from\" and the sender")
        }
        if fresh.count > 1 { assume("A receive that fits several messages takes the oldest.") }
        if !messages[message].isMulticast, !messages[message].receivers.contains(process) {
            messages[message].receivers.append(process)
        }
        if statement.verb != .buffer { events[index].delivered = message }
        if messages[message].sender == process { events[messages[message].event].delivered = nil }
        guard statement.verb != .receive, fresh.isEmpty else {
            events[index].action = .receive(message)
            return
        }
        guard statement.verb == .deliver else {
            throw statement.error("write \"buffer\" in place of \"receive\", not after it")
        }
        events[index].action = .deliver(message)
        for earlier in events(of: process)
        where events[earlier].action == .receive(message) && events[earlier].statement.verb == .receive {
            events[earlier].delivered = nil
        }
    }

    private mutating func resolveControl(_ word: String, _ index: Int, from sender: Int?) throws {
        var (statement, process): (Statement, Int) = (events[index].statement, events[index].process)
        statement.words.removeAll { ["of", "for"].contains($0.lowercased()) }
        let action: Action
        if word == "marker" {
            guard statement.words.count == 1,
                let sender = sender ?? (processes.count == 2 ? 1 - process : nil)
            else {
                throw statement.error(
                    "name the marker's sender, like \"receive marker from \(processes[0])\"")
            }
            action = .marker(from: sender)
        } else {
            try statement.require(words: 2...2, from: word == "proposal", like: "receive \(word) m1")
            let message: Int = try messages(named: statement.words[1], in: statement)[0]
            guard messages[message].isMulticast else {
                throw statement.error("\(messages[message].name) is not a multicast")
            }
            if word == "proposal" {
                guard let sender, messages[message].sender == process else {
                    throw statement.error(
                        """
                        write \"\(processes[messages[message].sender]): receive proposal \
                        \(messages[message].name) from …\", because proposals go to the sender
                        """
                    )
                }
                action = .proposal(message, from: sender)
            } else {
                action = word == "order" ? .order(message) : .agreed(message)
            }
        }
        if let earlier = first(action, at: process) {
            throw statement.error("\(sentence(earlier)) already in line \(events[earlier].statement.line)")
        }
        events[index].action = action
    }

    private mutating func nameEvents() throws {
        var counts: [Int] = processes.map { _ in 0 }
        var lines: [String: Int] = [:]
        for (index, event) in events.enumerated() where event.isCounted {
            counts[event.process] += 1
            let name: String = event.statement.name ?? "\(processes[event.process]).\(counts[event.process])"
            if let line = lines.updateValue(event.statement.line, forKey: name.lowercased()) {
                throw event.statement.error("there is already an event \(name) in line \(line)")
            }
            events[index].name = name
        }
    }
}
