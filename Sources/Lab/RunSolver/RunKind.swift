/// The forms of a typed text, and what each topic reads of them.
///
/// The assumptions name everything else as unused. A new setting or verb is therefore reported until it is listed here.
enum RunKind {
    case messages(TypedRun)
    case paxos, queues, lock, lamportTimestamps, givenTimestamps, rounds

    private typealias Elements = [NotationElement]

    private static func elements(
        _ keys: [Setting.Key], _ verbs: [Statement.Verb] = [], _ others: Elements = []
    ) -> Elements {
        keys.map(NotationElement.setting) + verbs.map(NotationElement.verb) + others
    }

    /// Whether a topic is solved only if it is asked for.
    func isOnRequest(_ topic: Topic) -> Bool {
        guard case .messages(let run) = self else { return topic == .flp }
        return run.ordersByChannel && [.fifo, .causal].contains(topic)
    }

    func used(by topic: Topic, in text: RunText) -> [NotationElement] {
        var used: Elements = Self.elements([.title, .show, .processes])
        if text.rule(of: topic) != nil { used += Self.elements([.without, .limit]) }
        switch self {
        case .messages(let run): used += Self.used(by: topic, in: run)
        case .paxos:
            used += Self.elements(
                [.acceptors, .proposers, .quorum, .drop, .delay, .latency],
                [
                    .send, .multicast, .receive, .crash, .restart, .input, .prepare, .accept, .promised,
                    .accepted, .promise, .nack,
                ],
                [.senders, .receivers, .separator, .question("values")])
            if topic == .paxos { used += [.verb(.decide), .question("arrivals")] }
            if text[.latency] != nil || text.explores("values") { used.append(.time) }
            let hasOnlyStates: Bool = text.statements.allSatisfy { [.promised, .accepted].contains($0.verb) }
            if topic == .flp || text[.explore] != nil || hasOnlyStates { used.append(.setting(.limit)) }
        case .queues:
            used += Self.elements(
                [.limit], [.queue, .priority, .receive, .multicast],
                [.question("orders"), .control("agreed"), .control("final")])
        case .lock: used += Self.elements([.forever], LockRunSolver.verbs)
        case .lamportTimestamps:
            used += Self.elements([.lamport, .compare])
            if !text.settings.contains(where: { $0.name.lowercased().contains(" at ") }) {
                used.removeAll { $0 == .setting(.processes) }
            }
        case .givenTimestamps:
            used += Self.elements([], [.local, .send, .multicast, .receive], [.initialVector, .senders])
            if topic == .lamport { used += Self.elements([.ticks], [.clock], [.receivers]) }
            if topic == .vector { used += Self.elements([.ticks, .vector, .compare], [], [.receivers]) }
        case .rounds: used += Self.elements([.rounds], [.input, .crash], [.receivers, .question("crashes")])
        }
        return used
    }

    private static func used(by topic: Topic, in run: TypedRun) -> Elements {
        var used: Elements = elements(
            [.messages, .drop, .delay], [.send, .multicast, .receive, .deliver, .buffer],
            [.senders, .receivers])
        // A view decides who receives a multicast.
        if !run.multicasts.isEmpty { used.append(.verb(.view)) }
        switch topic {
        case .lamport: used += elements([.ticks, .compare], [.local, .clock, .increment])
        case .vector:
            used += elements([.ticks, .compare, .timestamps], [.local, .increment], [.initialVector])
        case .cuts:
            used += elements(
                [.cut, .cuts, .linearization, .predicate, .checkpoints], [.local, .state],
                [.question("linearizations")])
            if run.text.explores("linearizations") || run.text[.predicate] != nil {
                used.append(.setting(.limit))
            }
            if run.initial[.balance] != nil { used += [.verb(.balance), .amount] }
        case .snapshot:
            used += elements(
                [.channels], [.local, .state, .balance, .snapshot, .crash], [.control("marker")])
            if run.initial[.balance] != nil { used.append(.amount) }
            if (try? SnapshotContinuations(run)) != nil {
                used += [.time, .setting(.limit), .question("snapshots")]
            }
        case .order:
            used += elements(
                run.text.explores("orders") ? [.limit] : [], [.crash, .view], [.question("orders")])
            // A local event before its first view puts a process into the initial view.
            if !run.views.isEmpty { used.append(.verb(.local)) }
        case .fifo, .causal:
            used += run.ordersByChannel ? [.time] : [.time, .initialVector]
            if run.text.rule(of: topic) != nil { used.append(.verb(.crash)) }
        case .sequencer: used += elements([.sequencer], [.crash], [.time, .control("order")])
        case .isis:
            used += elements(
                [], [.crash, run.initial[.priority] == nil ? .clock : .priority],
                [.time, .control("proposal"), .control("agreed"), .control("final")])
        case .paxos, .rounds, .liveness, .flp: break
        }
        return used
    }
}
