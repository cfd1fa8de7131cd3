import Automata
import ChubbyProtocol

/// A cell whose log is a store in memory, where a command is applied as it is proposed. For the lab and for tests.
package struct MemoryCell {
    package let store = MemoryStore()
    package private(set) var master: CellMaster
    private var ledger: Ledger
    private var settings: MasterSettings

    package init(_ settings: MasterSettings) throws {
        self.settings = settings
        master = CellMaster(settings)
        ledger = try store.read { try Ledger(from: $0) }
    }

    /// Another member leads from now on. Returns the master of before, which does not know.
    @discardableResult
    package mutating func failOver() -> CellMaster {
        defer { master = CellMaster(settings) }
        settings.member += 1
        return master
    }

    package mutating func tick(at now: Instant) throws -> [MasterOutput] {
        try step(.ticked(leader: settings.member), at: now)
    }

    /// Returns what is for clients.
    package mutating func step(_ input: MasterInput, at now: Instant) throws -> [MasterOutput] {
        var present = master
        defer { master = present }
        return try step(input, of: &present, at: now)
    }

    /// The same for another master of this cell.
    package mutating func step(_ input: MasterInput, of master: inout CellMaster, at now: Instant) throws
        -> [MasterOutput]
    {
        var (inputs, said) = ([input], [MasterOutput]())
        while !inputs.isEmpty {
            var outputs: [MasterOutput] = []
            try store.read { try master.step(inputs, reading: $0, at: now, into: &outputs) }
            inputs = []
            for output in outputs {
                switch output {
                case .confirm: inputs.append(.confirmed(true))
                case .propose(let token, let command):
                    inputs.append(.decided(token: token, try apply(command)))
                case .list(let call, let listing):
                    said.append(.answer(call: call, try store.read { try listing.read(from: $0) }))
                case .answer, .update, .hangUp: said.append(output)
                }
            }
        }
        return said
    }

    package mutating func apply(_ command: CellCommand) throws -> CellOutcome? {
        try execute(command.command) as? CellOutcome
    }

    package mutating func setAlarm(_ alarm: Alarm, raised: Bool) throws {
        _ = try execute(LedgerCommand.setAlarm(alarm, raised: raised).command)
    }

    private mutating func execute(_ command: Command) throws -> any SpaceOutcome {
        var (next, consequences) = (ledger, Consequences())
        let outcome = try store.write { try next.apply(command, in: $0, into: &consequences) }
        ledger = next
        return outcome
    }
}
