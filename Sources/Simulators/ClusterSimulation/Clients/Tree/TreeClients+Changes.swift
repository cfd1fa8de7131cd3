import Automata
import Coordination
import Member
import Simulation

// What clients want changed.
extension TreeClients {
    /// A few changes one behind the other, without waiting for what becomes of them.
    mutating func change(
        _ place: Int, at door: TreeDoor, _ judge: MemberJudge, _ now: Instant
    ) -> [Asked] {
        var asked: [Asked] = []
        for _ in 0...random.index(plan.pipelined) where clients[place].unanswered < 30 {
            let count = random.chance(200_000) ? random.number(in: 2...4) : 1
            let operations = (0..<count).map { _ in operation(of: clients[place], isAlone: count == 1) }
            var actor = clients[place].actor
            (actor.number, actor.predecessor) = clients[place].order.next()
            clients[place].unanswered += 1
            let command = TreeCommand.change(TreeChangeRequest(operations, by: actor, at: door.time))
            asked.append(
                ask(
                    .command(EntryPayload.encode(command.command)), .change(number: actor.number),
                    at: door.process, over: clients[place].connection, judge, now))
        }
        return asked
    }

    /// Some nodes are made again and again, and others are known to somebody who has made them.
    mutating func drawnPath() -> [UInt8] {
        if !paths.isEmpty, random.chance(400_000) { return random.element(paths) }
        let folder = "/d\(random.index(3))"
        return Array((random.chance(250_000) ? folder : "\(folder)/n\(random.index(4))").utf8)
    }

    mutating func note(made path: [UInt8]) {
        paths.append(path)
        if paths.count > 12 { paths.removeFirst() }
    }

    private mutating func operation(of client: TreeClient, isAlone: Bool) -> TreeOperation {
        let path = drawnPath()
        let version = random.chance(200_000) ? Int64(random.index(3)) : nil
        switch random.below(100) {
        case ..<50: return .create(creation(at: path))
        case ..<70: return .setData(path, drawnData(), version: version)
        case ..<90: return .delete(path, version: version)
        case ..<95: return .setAccess(path, access(of: client), version: nil)
        default: return isAlone ? .setData(path, nil, version: version) : .check(path, version: version)
        }
    }

    private mutating func drawnData() -> [UInt8] { Array("\(random.index(1_000))".utf8) }

    private mutating func creation(at path: [UInt8]) -> TreeOperation.Create {
        var create = TreeOperation.Create(path: path, data: drawnData())
        create.isSequential = random.chance(250_000)
        // What has children stays.
        guard TreePath.parent(of: path) != TreePath.root else {
            if random.chance(200_000) { create.kind = .container }
            return create
        }
        create.kind = random.element([.persistent, .ephemeral, .ephemeral, .timed(500)])
        return create
    }

    /// Others may do anything, only read, or nothing.
    private mutating func access(of client: TreeClient) -> [AccessEntry] {
        let others: Permissions = random.element([.all, .read, []])
        return (others.isEmpty ? [] : [AccessEntry(others, .anyone)]) + [AccessEntry(.all, client.identity)]
    }
}
