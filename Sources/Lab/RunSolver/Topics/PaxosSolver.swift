import Automata
import Paxos
import SpaceTime

/// Single-decree Paxos, from `SynodAcceptor` and `SynodProposer`.
struct PaxosSolver {
    private typealias Line = PaxosScript.Line

    private struct Envelope {
        let kind: PaxosScript.Kind
        let ballot: Ballot
        let message: SynodMessage
        let from: Int
        let to: Int
        /// Nil for a message from a process to itself, which is not drawn.
        var arrow: Int?
        /// The number of lines for which a `delay` line still holds it back, including the one in which it is due.
        var delay: Int = 0
        /// Whether it would have arrived by now without that delay.
        var isDue: Bool = false
        /// The time at which its latency ends. Nil once it has ended, or if a line receives it.
        var dueTime: Double?
    }

    let script: PaxosScript
    private var names: [String] { script.names }
    private(set) var state: PaxosState
    /// The state after each line that is drawn, with the first step that it draws.
    private(set) var history: [(statement: Statement, step: Int, state: PaxosState)] = []
    private(set) var sketch: Sketch
    private(set) var answers: [Solution.Answer] = []
    private(set) var assumptions: [String] = []
    private var inTransit: [Envelope] = []
    /// The own values that proposers use without a `wants` line.
    private(set) var inputs: [Int: String] = [:]
    private var replies: [Envelope] = []
    /// The index of the current line.
    private var position: Int = 0
    /// The real time, which matters only with a `latency` line.
    private var now: Double = 0
    /// The accept lines that wait for a quorum, because a message is dropped, delayed or has a latency.
    private var postponed: [Line] = []
    /// The lines of the faults that have matched a message.
    private var matched: Set<Int> = []

    /// Faults apply up to the first `---`. They can change what later lines state, which is then no error.
    private var faults: [MessageFault] { script.lines[position].statement.part == 0 ? script.faults : [] }

    /// Like faults, latencies apply up to the first `---`.
    private var latency: PaxosLatency? { script.lines[position].statement.part == 0 ? script.latency : nil }

    init(_ text: RunText, acceptors setting: Setting) throws {
        script = try PaxosScript(text, acceptors: setting)
        state = PaxosState(processes: text.processes.count)
        sketch = Sketch(processes: text.processes)
        sketch.phases = [
            .init("phase 1", ["prepare", "promise"]), .init("phase 2", ["accept", "accepted"]),
            .init("refusal", ["nack"]),
        ]
        for (index, line) in script.lines.enumerated() {
            position = index
            now = line.statement.time ?? now
            let step: Int = sketch.steps.count
            try perform(line)
            try deliverDue(line)
            for place in inTransit.indices where inTransit[place].isDue && line.statement.verb != .input {
                inTransit[place].delay -= 1
            }
            let next: Statement? = script.lines.dropFirst(index + 1).first?.statement
            try deliverDue(line, until: next?.time, endsDelays: next?.part != line.statement.part)
            if sketch.steps.count > step { history.append((line.statement, step, reachable)) }
        }
        for fault in script.faults where !matched.contains(fault.setting.line) {
            guard fault.setting.line != script.faults.last?.setting.line else { throw fault.unmatched }
            assumptions.append("Line \(fault.setting.line) matches no message.")
        }
        if !inTransit.isEmpty {
            assumptions.append(
                "These do not arrive within the run, because it lists other arrivals instead: \(inTransit.map { address($0).text(names) }.listed)."
            )
        }
    }

    private var pendingPromises: [Envelope] {
        inTransit.filter { $0.kind == .promise && !state.crashed.contains($0.to) }
    }

    /// The state once the promises on their way have arrived. That rules nothing out, because a proposer may ignore them.
    var reachable: PaxosState {
        var state: PaxosState = state
        for envelope in pendingPromises {
            if case .promise(let ballot, let vote) = envelope.message {
                state.countPromise(ballot, reporting: vote, from: envelope.from)
            }
        }
        return state
    }

    /// The lines that lead to `reachable`.
    var latePromises: [String] {
        pendingPromises.map {
            "\(names[$0.to].quotedIfNeeded): receive promise \(script.name($0.ballot)) from \(names[$0.from].quotedIfNeeded)"
        }
    }

    private func address(_ envelope: Envelope) -> MessageAddress {
        MessageAddress(
            words: [envelope.kind.rawValue, script.name(envelope.ballot)], sender: envelope.from,
            receiver: envelope.to)
    }

    func text(_ vote: SynodVote) -> String { "\(script.name(vote.ballot)), \(vote.value)" }

    private func text(_ message: SynodMessage) -> String {
        switch message {
        case .prepare(let ballot): "prepare(\(script.name(ballot)))"
        case .promise(let ballot, let vote):
            "promise(\(script.name(ballot))\(vote.map { "; \(text($0))" } ?? ""))"
        case .accept(let vote): "accept(\(text(vote)))"
        case .accepted(let vote): "accepted(\(script.name(vote.ballot)))"
        case .nack(let ballot, _): "nack(\(script.name(ballot)))"
        case .chosen(let value): "chosen(\(value))"
        }
    }

    @discardableResult private mutating func draw(
        _ line: Line, _ mark: String?, kind: SpaceTimeRun.Event.Kind = .step
    ) -> Int {
        sketch.add(
            .init(
                process: line.process, sentence: "\(names[line.process]): \(line.statement.verb)",
                given: [line.statement.name, mark].compactMap { $0 }, kind: kind))
    }

    private mutating func perform(_ line: Line) throws {
        let (statement, process, ballot): (Statement, Int, String) = (
            line.statement, line.process, script.name(line.ballot)
        )
        guard state.crashed.contains(process) == (statement.verb == .restart) else {
            throw statement.error(
                "\(names[process]) has "
                    + (state.crashed.contains(process) ? "crashed; restart it first" : "not crashed"))
        }
        switch statement.verb {
        case _ where statement.isReply:
            do { try check(reply: line) } catch  where !faults.isEmpty { overrule(line) }
        case .decide:
            let isChosen: Bool = state.chosen.contains { "\($0.vote.value)" == line.value }
            draw(line, "decides \(line.value ?? "")")
            answers.append(
                .init(
                    "\(names[process]) may decide \(line.value ?? "")", isChosen ? "yes" : "no",
                    "The value is \(isChosen ? "" : "not ")chosen at this point. Whether \(names[process]) has learned that is not checked."
                ))
        case .crash, .restart:
            if statement.verb == .restart {
                state.acceptors[process] = script.rules.restarted(state.acceptors[process])
            }
            state.crashed.formSymmetricDifference([process])
            draw(line, statement.verb.rawValue, kind: .crash)
        case .input: state.wishes[process] = line.value
        case .promised, .accepted:
            guard state.attempts.values.allSatisfy({ $0.proposer == nil }) else {
                throw statement.error(
                    """
                    \"\(statement.verb)\" sets an initial state, so put it before the first prepare; \
                    replies are sent automatically
                    """
                )
            }
            let vote: SynodVote? = line.value.map { SynodVote(ballot: line.ballot, value: Payload($0)) }
            let latest: SynodVote? = [vote, state.acceptors[process].vote].compactMap { $0 }.max {
                $0.ballot < $1.ballot
            }
            state.acceptors[process] = SynodAcceptor(
                promised: max(
                    state.acceptors[process].promised,
                    vote != nil && script.rules.without == .promiseOnAccept ? .none : line.ballot),
                vote: latest)
            let step: Int = draw(line, "\(statement.verb) \(vote.map { text($0) } ?? ballot)")
            if let vote { try count(vote, by: process, step: step, line) }
        case .prepare:
            let attempt: PaxosState.Attempt = state[line.ballot]
            guard attempt.proposer == process || attempt.proposer == nil && attempt.value == nil else {
                throw statement.error(
                    """
                    ballot \(ballot) is already in use; each proposer needs its own ballots, such as \
                    \(ballot).1 and \(ballot).2
                    """
                )
            }
            state[line.ballot].proposer = process
            request(
                .prepare, .prepare(line.ballot), line,
                step: draw(line, state.wishes[process].map { "wants \($0)" })
            )
        case .accept where (!faults.isEmpty || latency != nil && statement.time == nil) && lacksQuorum(line):
            postponed.append(line)
        case .accept:
            let vote = SynodVote(ballot: line.ballot, value: try value(for: line))
            request(.accept, .accept(vote), line, step: draw(line, nil))
        default: try receive(line)
        }
    }

    private mutating func overrule(_ line: Line) {
        assumptions.append(
            "With the drops and delays, \"\(line.statement.text)\" in line \(line.statement.line) does not happen as typed."
        )
    }

    // MARK: Proposers

    private func lacksQuorum(_ line: Line) -> Bool {
        state[line.ballot].proposer != nil && state[line.ballot].promises.count < script.rules.quorums.phase1
    }

    private mutating func countPromise(_ ballot: Ballot, reporting vote: SynodVote?, from acceptor: Int) {
        let before: Int = state[ballot].promises.count
        state.countPromise(ballot, reporting: vote, from: acceptor)
        let senders: [String] = state[ballot].promises.map { names[$0.acceptor.index] }
        guard latency != nil, senders.count > before, senders.count == script.rules.quorums.phase1 else {
            return
        }
        answers.append(
            .init(
                "Earliest time to send accept \(script.name(ballot))", now.timeText,
                "The promises of \(senders.listed) have arrived by then."))
    }

    private mutating func value(for line: Line) throws -> Payload {
        let (name, ballot, attempt): (String, String, PaxosState.Attempt) = (
            names[line.process], script.name(line.ballot), state[line.ballot]
        )
        if attempt.proposer == nil, let typed = line.value,
            !script.lines.contains(where: { $0.statement.verb == .prepare && $0.ballot == line.ballot }),
            line.statement.to != nil || !script.acceptors.contains(line.process)
        {
            assumptions.append(
                "No line prepares ballot \(ballot), so its first phase is taken to have allowed \(typed).")
            return Payload(typed)
        }
        guard attempt.proposer == line.process else {
            throw line.statement.error(
                "\(name) has not prepared ballot \(ballot); \"accept\" is the proposer's request, and acceptors reply automatically"
            )
        }
        let own: String = line.value ?? state.wishes[line.process] ?? "\(name)-value"
        let proposal = PaxosProposal(line.ballot, attempt, own: own, script)
        guard var value = proposal.value else {
            throw line.statement.error("\(name) cannot send accept in ballot \(ballot). \(proposal.reason)")
        }
        var reason: String = proposal.reason
        if let typed = line.value, Payload(typed) != value {
            // The proposer need not wait for every promise, unless the run says that it has received them.
            let isFree: Bool =
                script.rules.without == .highestBallot
                || !script.lines.contains {
                    $0.received == .promise && $0.ballot == line.ballot
                        && $0.statement.part == line.statement.part
                }
            if isFree, let choice = proposal.choices.first(where: { $0.value == Payload(typed) }) {
                (value, reason) = (
                    choice.value, "The promises of \(choice.quorum.map { names[$0] }.listed) allow it"
                )
                assumptions.append(
                    "In ballot \(ballot), \(name) uses only the promises of \(choice.quorum.map { names[$0] }.listed)."
                )
            } else if faults.isEmpty {
                throw line.statement.error(
                    "\(name) must propose \(value) in ballot \(ballot), not \(typed). \(reason)"
                        + (attempt.value == nil && script.rules.without == nil
                            ? ". To see what follows otherwise, add \"without: value-adoption\"" : ""))
            } else {
                overrule(line)
            }
        }
        if attempt.value == nil {
            answers +=
                [.init("Value of ballot \(ballot)", "\(value)", reason + ".", form: "value")]
                + PaxosProposal(line.ballot, attempt, own: state.wishes[line.process] ?? "any value", script)
                .alternatives
            if let wish = state.wishes[line.process], wish != own, value == Payload(own),
                !attempt.promises.contains(where: { $0.vote?.value == value })
            {
                assumptions.append(
                    "In ballot \(ballot), \(name) proposes the typed \(own), although it wants \(wish).")
            }
            if state.wishes[line.process] == nil, value == Payload(own),
                !attempt.promises.contains(where: { $0.vote?.value == value })
            {
                inputs[line.process] = own
                if line.value == nil { assumptions.append("\(own) stands for any value that \(name) wants.") }
            }
        }
        state[line.ballot].value = value
        return value
    }

    private func check(reply line: Line) throws {
        let typed: [String] = [line.statement.verb.rawValue] + line.statement.words.dropFirst()
        guard let reply = replies.last(where: { $0.from == line.process && $0.ballot == line.ballot }) else {
            throw line.statement.error("\(names[line.process]) has received no such request")
        }
        var actual: [String] = [reply.kind.rawValue]
        switch reply.message {
        case .promise(_, let vote):
            actual += vote.map { [script.name($0.ballot), "\($0.value)"] } ?? ["none"]
        case .accepted(let vote): actual.append("\(vote.value)")
        case .nack(_, let promised): actual.append(script.name(promised))
        default: break
        }
        guard !actual.map(\.sortKey).starts(with: typed.map(\.sortKey)) else { return }
        throw line.statement.error(
            "this run is impossible: \(names[line.process]) replies \(text(reply.message)), not \"\(line.statement.text)\""
        )
    }

    // MARK: The network

    private mutating func send(_ envelope: Envelope, step: Int) {
        var envelope: Envelope = envelope
        let name: String = address(envelope).text(names)
        if envelope.from != envelope.to {
            let isRequest: Bool = [.prepare, .accept].contains(envelope.kind)
            envelope.arrow = sketch.arrows.count
            sketch.arrows.append(
                .init(
                    start: step, receiver: envelope.to, kind: .control,
                    given: isRequest ? "\(envelope.kind)(\(script.name(envelope.ballot)))" : "?",
                    solved: text(envelope.message),
                    address: script.lines[position].statement.part == 0 ? name : nil))
        }
        let own: [MessageFault] = faults.filter { $0.matches(address(envelope)) }
        matched.formUnion(own.map(\.setting.line))
        guard !own.contains(where: \.isDrop) else { return assumptions.append("\(name) is lost.") }
        envelope.delay = own.isEmpty ? 0 : own.count + 1
        if !own.isEmpty {
            assumptions.append("\(name) is delayed by \(own.count) step\(own.count == 1 ? "" : "s").")
        }
        let arrivals: [Line] = script.arrivals(of: envelope.kind, envelope.ballot, after: position)
        envelope.isDue = !arrivals.contains { $0.process == envelope.to }
        if envelope.isDue, envelope.from != envelope.to, let time = latency?[envelope.kind], time > 0 {
            // Rounding makes 0.1 + 0.2 equal to a typed 0.3.
            (envelope.isDue, envelope.dueTime) = (false, ((now + time) * 1e6).rounded() / 1e6)
        }
        if envelope.isDue, !arrivals.isEmpty, own.isEmpty {
            assumptions.append(
                "No line receives \(name), so it arrives at once; \"drop: \(name)\" would lose it.")
        }
        inTransit.append(envelope)
    }

    private mutating func request(_ kind: PaxosScript.Kind, _ message: SynodMessage, _ line: Line, step: Int)
    {
        // The nearest acceptor comes first, so that the arrows of the replies do not cross.
        for peer in line.peers.sorted(by: { abs($0 - line.process) < abs($1 - line.process) }) {
            send(
                Envelope(kind: kind, ballot: line.ballot, message: message, from: line.process, to: peer),
                step: step)
        }
    }

    /// The next message that arrives by a given time. If none is due now, the clock advances as latencies end.
    private mutating func nextDue(by limit: Double) -> Int? {
        while true {
            if let place = inTransit.firstIndex(where: { $0.isDue && $0.delay <= 0 }) { return place }
            guard let time = inTransit.compactMap(\.dueTime).min(), time <= limit else { return nil }
            now = time
            for place in inTransit.indices where inTransit[place].dueTime == time {
                (inTransit[place].isDue, inTransit[place].dueTime) = (true, nil)
            }
        }
    }

    /// Delivers the messages that wait neither for a line nor for a delay, and the replies to them.
    private mutating func deliverDue(_ line: Line, until time: Double? = nil, endsDelays: Bool = false) throws
    {
        while let place = nextDue(by: endsDelays ? .infinity : time ?? now)
            ?? inTransit.firstIndex(where: { $0.isDue && endsDelays })
        {
            let envelope: Envelope = inTransit.remove(at: place)
            guard !state.crashed.contains(envelope.to) else {
                assumptions.append("\(address(envelope).text(names)) is lost, because its receiver is down.")
                continue
            }
            try deliver(envelope, line)
            while let ready = postponed.firstIndex(where: { !lacksQuorum($0) }) {
                try perform(postponed.remove(at: ready))
            }
        }
        guard endsDelays else { return }
        assumptions += postponed.map {
            "The accept in line \($0.statement.line) is not sent, because it gets no quorum of promises."
        }
        postponed = []
    }

    private mutating func receive(_ line: Line) throws {
        for sender in line.peers.isEmpty ? [nil] : line.peers.map(Optional.some) {
            let what: String = "\(line.received?.rawValue ?? "") \(script.name(line.ballot))"
            let places: [Int] = inTransit.indices.filter {
                inTransit[$0].kind == line.received && inTransit[$0].ballot == line.ballot
                    && inTransit[$0].to == line.process && (sender == nil || inTransit[$0].from == sender)
            }
            guard let place = places.first else {
                if !faults.isEmpty {
                    assumptions.append("Line \(line.statement.line) finds no \(what) to receive.")
                    continue
                }
                throw line.statement.error(
                    """
                    no \(what)\(sender.map { " from \(names[$0])" } ?? "") is on its way to \
                    \(names[line.process]); in a Paxos run, lines happen from top to bottom
                    """
                )
            }
            guard places.allSatisfy({ inTransit[$0].from == inTransit[place].from }) else {
                throw line.statement.error("several acceptors send \(what); add \"from\" and the senders")
            }
            if let typed = line.value, let value = state.attempts[line.ballot]?.value,
                Payload(typed) != value
            {
                guard !faults.isEmpty else {
                    throw line.statement.error("\(what) carries \(value), not \(typed)")
                }
                overrule(line)
            }
            inTransit[place].isDue = true
            try deliverDue(line)
        }
    }

    // MARK: Acceptors and the learner

    private mutating func deliver(_ envelope: Envelope, _ line: Line) throws {
        let (process, ballot): (Int, String) = (envelope.to, script.name(envelope.ballot))
        let step: Int = sketch.add(
            .init(
                process: process,
                sentence:
                    "\(names[process]) receives \([.prepare, .accept].contains(envelope.kind) ? envelope.kind.rawValue : "a reply in ballot") \(ballot)"
            ))
        if let arrow = envelope.arrow { sketch.arrows[arrow].end = step }
        let before: SynodAcceptor = state.acceptors[process]
        let reply: SynodMessage
        switch envelope.message {
        case .prepare(let ballot): reply = script.rules.prepare(ballot, at: &state.acceptors[process])
        case .accept(let vote): reply = script.rules.accept(vote, at: &state.acceptors[process])
        case .promise(let ballot, let vote):
            return countPromise(ballot, reporting: vote, from: envelope.from)
        default: return
        }
        var (kind, value): (PaxosScript.Kind, String) = (.nack, "nack")
        var reason: String =
            before.promised == .none
            ? script.rules.without == nil ? "It has made no promise before." : "It knows of no promise."
            : "It has promised \(script.name(before.promised)), "
                + (before.promised > envelope.ballot
                    ? "but skips the check." : "which is not higher than \(ballot).")
        switch reply {
        case .promise(_, let vote):
            (kind, value) = (.promise, "promise" + (vote.map { " (\(text($0)))" } ?? ""))
            reason +=
                vote.map { " It reports that it accepted \($0.value) in ballot \(script.name($0.ballot))." }
                ?? " It has accepted nothing."
        case .accepted(let vote):
            (kind, value) = (.accepted, "accepted")
            try count(vote, by: process, step: step, line)
        default:
            reason = "It refuses, because it has promised the higher ballot \(script.name(before.promised))."
        }
        if envelope.arrow == nil { sketch.steps[step].answers.append(text(reply)) }
        let form: String =
            envelope.kind == .prepare ? "promise, promise (ballot, value) or nack" : "accepted or nack"
        answers.append(
            .init("\(names[process]) replies to \(envelope.kind) \(ballot)", value, reason, form: form))
        let response = Envelope(
            kind: kind, ballot: envelope.ballot, message: reply, from: process, to: envelope.from)
        replies.append(response)
        send(response, step: step)
    }

    private mutating func count(_ vote: SynodVote, by acceptor: Int, step: Int, _ line: Line) throws {
        if let value = state[vote.ballot].value, value != vote.value {
            throw line.statement.error(
                "this state is impossible: ballot \(script.name(vote.ballot)) has both \(value) and \(vote.value)"
            )
        }
        let isChosen: Bool = state.count(vote, by: acceptor, under: script.rules)
        if script.rules.without == nil,
            let first = state.attempts.filter({ $0.value.voters.count >= script.rules.quorums.phase2 }).keys
                .min(),
            let value = state.attempts[first]?.value,
            state.attempts.contains(where: { $0.key > first && $0.value.value ?? value != value })
        {
            throw line.statement.error(
                """
                the initial state is impossible: \(value) is chosen in ballot \(script.name(first)), so \
                no higher ballot can have another value
                """
            )
        }
        guard isChosen else { return }
        sketch.steps[step].kind = state.chosen.count > 1 ? .violation : .milestone
        sketch.steps[step].answers.append("\(vote.value) chosen")
    }
}
