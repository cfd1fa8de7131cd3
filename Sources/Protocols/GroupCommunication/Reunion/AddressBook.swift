import Automata

/// Where a process has heard of others, and which of these addresses it asks next.
///
/// It asks those that are news and those that answered the last time in every round, and a few of the rest in
/// turn. So dead addresses cost little, and a group that was parted from this one is found although no seed
/// names it.
struct AddressBook<Address: Hashable & Sendable>: Hashable, Sendable {
    private struct Entry: Hashable, Sendable {
        let address: Address
        var process: ProcessID?
        var heard: Instant
        var isDue = false
        var isOwn = false
    }

    /// Past this the address that was heard of least lately goes.
    private static var limit: Int { 256 }
    private static var memory: TimeSpan { .seconds(3600) }
    private static var inTurn: Int { 4 }

    private var entries: [Entry] = []
    private var turn = 0

    func knows(_ address: Address) -> Bool { entries.contains { $0.address == address } }

    /// - Parameter isDue: whether the next round asks there.
    mutating func note(_ process: ProcessID, at address: Address, isDue: Bool, _ now: Instant) {
        let place = place(of: address, now)
        (entries[place].process, entries[place].heard, entries[place].isOwn) = (process, now, false)
        entries[place].isDue = entries[place].isDue || isDue
    }

    mutating func note(_ finding: Finding<Address>, _ now: Instant) {
        switch finding.result {
        case .there(let standing): note(standing.process, at: finding.address, isDue: true, now)
        case .itself: entries[place(of: finding.address, now)].isOwn = true
        case .nobody, .silent: break
        }
    }

    private mutating func place(of address: Address, _ now: Instant) -> Int {
        if let place = entries.firstIndex(where: { $0.address == address }) { return place }
        if entries.count == Self.limit,
            let oldest = entries.indices.min(by: { entries[$0].heard < entries[$1].heard })
        {
            entries.remove(at: oldest)
        }
        entries.append(Entry(address: address, heard: now))
        return entries.count - 1
    }

    /// - Parameters:
    ///   - always: asked in every round.
    ///   - members: need not be asked, nor this process itself. Nil where everybody is asked.
    mutating func next(always: [Address], sparing members: [ProcessID]?, _ now: Instant) -> [Address] {
        entries.removeAll { now.since($0.heard) > Self.memory }
        let spared = entries.filter { entry in
            members.map { entry.isOwn || entry.process.map($0.contains) == true } ?? false
        }.map(\.address)
        let others = entries.filter { !$0.isOwn && !spared.contains($0.address) }
        let rest = others.filter { !$0.isDue }
        let few = (0..<min(Self.inTurn, rest.count)).map { rest[(turn + $0) % rest.count] }
        turn += few.count
        for place in entries.indices { entries[place].isDue = false }
        var addresses: [Address] = []
        for address in always + (others.filter(\.isDue) + few).map(\.address)
        where !spared.contains(address) && !addresses.contains(address) {
            addresses.append(address)
        }
        return addresses
    }
}
