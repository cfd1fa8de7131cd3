import Automata
import Coordination
import Member
import Paxos
import Simulation

// What is done for clients at the member to which they are connected.
extension TreeClients {
    /// Every so often who serves them looks which sessions go on, and has those renewed of which it has heard.
    mutating func serve(
        _ doors: [TreeDoor], _ judge: MemberJudge, _ now: Instant
    ) throws(Violation) -> [Asked] {
        var asked: [Asked] = []
        for feed in feeds.indices where doors.contains(where: { $0.process == feeds[feed].process }) {
            asked += feeds[feed].consume()
        }
        // Several times in the shortest span.
        guard lastLook + TimeSpan(nanoseconds: plan.span.nanoseconds / 16) <= now else { return asked }
        lastLook = now
        for door in doors {
            guard let store = door.store else { continue }
            var heard: [LeaseID] = []
            for place in clients.indices
            where clients[place].phase == .open && clients[place].process == door.process {
                guard let session = clients[place].session,
                    let found = try tree(store, { try $0.session(session) }),
                    found.attachment == clients[place].attachment
                else {
                    leave(place)
                    continue
                }
                if clients[place].silentUntil <= now { heard.append(found.lease) }
                asked += confirm(place, found.lease, at: door, judge, now)
            }
            if !heard.isEmpty {
                asked.append(ask(.renewLeases(heard), .renewals, at: door.process, judge, now))
            }
        }
        return asked
    }

    func tree<R>(_ store: any OrderedStore, _ read: (TreeReader) throws -> R) throws(Violation) -> R {
        do { return try store.read { try read(TreeReader($0)) } } catch {
            throw Violation(.state, "the tree cannot be read: \(error)")
        }
    }

    // MARK: connections

    mutating func connect(
        _ place: Int, _ doors: [TreeDoor], _ judge: MemberJudge, _ now: Instant
    ) -> [Asked] {
        switch clients[place].phase {
        case .open, .behind, .attaching:
            // Clients have not all the time.
            if random.chance(20_000) { leave(place) }
            return []
        case .away:
            let door = random.element(doors)
            clients[place].process = door.process
            clients[place].connection = number()
            guard clients[place].seen > door.revision else { return [attach(place, at: door, judge, now)] }
            clients[place].phase = .behind
            return [
                ask(
                    .linearizableRead, .catchUp, at: door.process, over: clients[place].connection, judge, now
                )
            ]
        case .caughtUp:
            // Its member may have fallen asleep.
            guard let door = doors.first(where: { $0.process == clients[place].process }) else { return [] }
            return [attach(place, at: door, judge, now)]
        }
    }

    private mutating func attach(_ place: Int, at door: TreeDoor, _ judge: MemberJudge, _ now: Instant)
        -> Asked
    {
        let client = clients[place]
        clients[place].phase = .attaching
        if plan.confirmsSessions { clients[place].confirmation = Confirmation(of: client, at: door, judge) }
        let command: TreeCommand =
            if let session = client.session {
                .resumeSession(session, milliseconds: client.milliseconds, password: client.password)
            } else {
                .openSession(milliseconds: client.milliseconds, password: client.password)
            }
        return ask(
            .command(EntryPayload.encode(command.command)), .attachment, at: client.process!,
            over: client.connection, judge, now)
    }

    mutating func close(
        _ place: Int, at door: TreeDoor, _ judge: MemberJudge, _ now: Instant
    ) -> Asked {
        let command = TreeCommand.closeSession(
            clients[place].actor.session, attachment: clients[place].attachment)
        return ask(
            .command(EntryPayload.encode(command.command)), .close, at: door.process,
            over: clients[place].connection, judge, now)
    }

    // MARK: reads

    /// Behind its own changes a client reads what its member has applied.
    mutating func read(
        _ place: Int, at door: TreeDoor, _ judge: MemberJudge
    ) throws(Violation) -> [Asked] {
        guard clients[place].unanswered == 0, let store = door.store else { return [] }
        let path = drawnPath()
        let revision = try tree(store) { try $0.revision() }
        guard revision >= clients[place].seen else {
            throw Violation(
                .session,
                "a client that was told of revision \(clients[place].seen) reads \(revision) at \(door.process)"
            )
        }
        let node = try tree(store) { try $0.node(at: path) }
        guard try tree(judge.store(at: door.applied), { try $0.node(at: path) }) == node else {
            throw Violation(.state, "a read at \(door.applied) saw \(node.map { "\($0)" } ?? "no node")")
        }
        clients[place].seen = revision
        // It may want to hear of what becomes of it.
        guard random.chance(300_000), !feeds.contains(where: { $0.process == door.process }) else {
            return []
        }
        let feed = TreeFeed(process: door.process, port: TreeFeed.firstPort + number(), next: revision + 1)
        feeds.append(feed)
        return [feed.begin()]
    }

    /// Containers and timed nodes that are due are taken away by whoever looks after them.
    mutating func collect(
        at door: TreeDoor, _ judge: MemberJudge, _ now: Instant
    ) throws(Violation) -> [Asked] {
        guard let store = door.store else { return [] }
        let due = try tree(store) { try $0.due(at: door.time, limit: 10) }
        guard !due.isEmpty else { return [] }
        return [look(after: .collect(due, at: door.time), at: door, judge, now)]
    }

    /// What no client asks for.
    mutating func look(
        after command: TreeCommand, at door: TreeDoor, _ judge: MemberJudge, _ now: Instant
    ) -> Asked {
        ask(.command(EntryPayload.encode(command.command)), .upkeep, at: door.process, judge, now)
    }
}
