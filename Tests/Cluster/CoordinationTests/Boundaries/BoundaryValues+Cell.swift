import ChubbyProtocol

@testable import Coordination

// Commands of the Chubby cell.
extension BoundaryValues {
    private static let cellPaths: [String] = ["/", "/a", "/a", "/a/b", "/b", "/b", "/acl", "/acl/x"]

    private mutating func cellPath() -> CellPath { CellPath(bytes: bytes(mostly: Self.cellPaths)) }

    private mutating func accessNames() -> AccessNames {
        AccessNames(read: text(mostly: ["", "", "x"]), write: text(mostly: [""]), change: text(mostly: [""]))
    }

    private mutating func cellSession(in reader: CellReader) throws -> UInt64 {
        let sessions = try reader.sessions().map(\.id)
        return sessions.isEmpty || chance(10) ? unsigned() : pick(sessions)
    }

    private mutating func nodeWrite(in reader: CellReader) throws -> NodeWrite {
        let path = cellPath()
        var instance = try reader.stat(of: path)?.instance
        let change: NodeWrite.Change
        switch instance == nil && chance(80) ? 0 : below(8) {
        case 0:
            instance = try path.parent.flatMap { try reader.stat(of: $0)?.instance }
            change = .create(
                isDirectory: chance(40), isEphemeral: chance(20), contents: chance(50) ? [] : value(),
                access: chance(80) ? nil : accessNames())
        case 1, 2: change = .setContents(value(), generation: signed(mostly: 0))
        case 3: change = .setAccess(accessNames(), generation: signed(mostly: 0))
        case 4: change = .delete
        default:
            change = .acquire(
                handle: UInt64(bitPattern: identifier()), isShared: chance(50), delayMillis: unsigned())
        }
        var write = NodeWrite(path: path, instance: signed(mostly: instance ?? 0), change: change)
        (write.session, write.number) = (try cellSession(in: reader), unsigned(mostly: 0))
        if chance(10) {
            let locked = CellPath(bytes: Array(pick(Self.cellPaths).utf8))
            let generation = signed(mostly: try reader.stat(of: locked)?.lockGeneration ?? 0)
            write.sequencer = LockSequencer(
                isShared: chance(50), generation: generation, cell: "local", path: locked)
        }
        return write
    }

    mutating func cellCommand(in view: any OrderedReader) throws -> CellCommand {
        let (reader, state) = (CellReader(view), try CellState(from: view))
        let action: CellCommand.Action
        switch state.epoch == 0 && chance(50) ? 1 : below(30) {
        case 0: action = .summon
        case 1:
            var rules = CellRules()
            // The server refuses an empty cell name, which would decode as the default name.
            (rules.name, rules.mostNodes, rules.mostBytes) = (
                "c" + text(mostly: ["ell"]), unsigned(), unsigned()
            )
            action = .beginEpoch(
                member: unsigned(), master: text(mostly: ["m"]), key: CellKey(unsigned(), unsigned()),
                rules: rules,
                leaseMillis: unsigned())
        case 2: action = .setLongestLease(millis: unsigned())
        case 3, 4: action = .beginSession(principal: text(mostly: ["ann", "bob"]), keepsWhenIdle: chance(50))
        case 5: action = .endSessions([try cellSession(in: reader), unsigned()], haveFailed: chance(50))
        case 6..<9:
            let handle = HandleID(
                session: try cellSession(in: reader), number: UInt64(bitPattern: identifier()))
            action = .release(handle, hasFailed: chance(50))
        case 9, 10:
            let path = cellPath()
            action = .endDelay(path, number: unsigned(mostly: try reader.delay(of: path)?.number ?? 0))
        default: action = .write(try nodeWrite(in: reader))
        }
        return CellCommand(action, in: chance(97) ? state.epoch : unsigned())
    }
}
