import Automata
import ChubbyProtocol
import Testing

@testable import Coordination

@Suite("Sessions and masters of a cell") struct CellSessionTests {
    let cell: TestCell
    let anna: TestCell.Client
    let bob: TestCell.Client
    let annas: CellAnswer
    let bobs: CellAnswer

    /// Bob may cache the file.
    init() throws {
        cell = try TestCell()
        (anna, bob) = (try cell.client("anna"), try cell.client("bob"))
        annas = try cell.open("/f", by: anna) { $0.contents = Array("old".utf8) }
        bobs = try cell.open("/f", by: bob) { $0.caches = true }
    }

    private func beginWrite() throws -> UInt64 {
        try cell.begin(.setContents, by: anna, annas) { $0.contents = Array("new".utf8) }
    }

    @Test("a cluster whose cell nobody has asked for holds nothing of one")
    func dormant() throws {
        let unused = try TestCell()
        try unused.pass(seconds: 3)
        #expect(
            try unused.cell.master.epoch == nil
                && !unused.cell.store.read { try FamilyTable.holdsAny(of: .cell, in: $0) })
    }

    @Test("C2: a member that is not the master serves neither reads nor writes nor sessions")
    func followers() throws {
        var follower = CellMaster(MasterSettings(member: 9, key: CellKey()))
        _ = try cell.cell.step(.ticked(leader: 1), of: &follower, at: cell.now)
        var request = CellRequest()
        (request.caller, request.handle) = (anna.caller, annas.handle)
        for input in [
            MasterInput.called(1, .getStat, request), .called(1, .setContents, request),
            .keptAlive(link: 1, KeepAlive()),
        ] {
            #expect(
                try "\(cell.cell.step(input, of: &follower, at: cell.now))".contains("not the cell's master"))
        }
    }

    @Test(
        "C4: a master that was replaced answers no read and grants no lease, and its commands change nothing")
    func deposed() throws {
        var (request, renewal) = (CellRequest(), KeepAlive())
        (request.caller, request.handle, renewal.caller, renewal.number) = (
            anna.caller, annas.handle, anna.caller, 1
        )
        let old = try cell.failOver()
        for input in [MasterInput.called(1, .getStat, request), .keptAlive(link: 99, renewal)] {
            var master = old
            let said = try cell.cell.step(input, of: &master, at: cell.now)
            #expect(said.allSatisfy { "\($0)".contains("not the cell's master") } && master.epoch != 1)
        }
        let write = NodeWrite(
            path: CellPath.root.child(named: "f"), instance: annas.stat!.instance, change: .delete)
        #expect(try cell.cell.apply(CellCommand(.write(write), in: 1)) == .deposed && cell.stat("/f") != nil)
    }

    @Test(
        "C54, C56, C57: a write waits for every cacher; meanwhile reads go on and are not cached; cachers are told no contents"
    )
    func invalidation() throws {
        #expect(bobs.isCacheable)
        bob.acknowledges = false
        let write = try beginWrite()
        let meanwhile = try cell.call(.getContentsAndStat, by: anna, annas) { $0.caches = true }
        #expect(
            cell.answers[write] == nil && meanwhile.contents == Array("old".utf8) && !meanwhile.isCacheable)
        #expect(bob.notices.map(\.invalidated) == [.node(CellPath.root.child(named: "f"))])
        bob.acknowledges = true
        try cell.keepAlive(bob)
        #expect(
            try cell.answers[write] != nil
                && cell.call(.getStat, by: anna, annas) { $0.caches = true }.isCacheable)
        // Bob caches nothing any more, and is told nothing.
        try cell.write("newer", to: annas, by: anna)
        #expect(bob.notices.count == 1)
    }

    @Test(
        "C55: a cacher that does not acknowledge holds a write up for one lease, also if it goes on renewing",
        arguments: [true, false])
    func lapse(isSilent: Bool) throws {
        (bob.acknowledges, bob.isSilent) = (false, isSilent)
        let write = try beginWrite()
        try cell.pass(seconds: 11)
        #expect(cell.answers[write] == nil)
        try cell.pass(seconds: 1)
        #expect(cell.answers[write] != nil && bob.hasEnded)
    }

    @Test("a second write waits for the acknowledgement that a first one has asked for")
    func sharedListing() throws {
        try cell.call(.readDirectory, by: bob, try cell.open("", by: bob)) { $0.caches = true }
        bob.acknowledges = false
        let calls = try ["/x", "/y"].map { name in
            try cell.begin(.open, by: anna) { ($0.path, $0.creation) = ("/ls/local" + name, .always) }
        }
        #expect(calls.allSatisfy { cell.answers[$0] == nil })
    }

    @Test("C58: a session lasts 12 s from each KeepAlive")
    func lease() throws {
        try cell.pass(seconds: 100)
        #expect(bob.leaseMillis == 12_000)
        bob.isSilent = true
        try cell.pass(seconds: 11)
        #expect(!bob.hasEnded)
        try cell.pass(seconds: 1)
        #expect(try bob.hasEnded && refusal { try cell.call(.getStat, by: bob, bobs) } == .expired)
    }

    @Test(
        "C59, C68: leases grow to 60 s with the number of sessions, and a new master gives each the longest that may still run"
    )
    func byLoad() throws {
        let busy = try TestCell { $0.sessionsPerStep = 2 }
        let clients = try (0..<12).map { _ in try busy.client() }
        try busy.pass(seconds: 2)
        #expect(clients[0].leaseMillis == 60_000)
        clients[0].isSilent = true
        for client in clients[1...] { try busy.keepAlive(client) { $0.ends = true } }
        try busy.pass(seconds: 2)
        try busy.failOver()
        try busy.pass(seconds: 59)
        #expect(busy.cell.master.sessionCount == 1)
        try busy.pass(seconds: 2)
        #expect(
            try busy.cell.master.sessionCount == 0
                && busy.cell.store.read { try CellState(from: $0).longestLeaseMillis } == 12_000)
    }

    @Test("a master of many sessions answers their renewals together, at its next tick")
    func renewalsTogether() throws {
        let busy = try TestCell { $0.manySessions = 2 }
        let clients = try (0..<2).map { _ in try busy.client() }
        var renewal = KeepAlive()
        renewal.number = 1
        for (link, client) in clients.enumerated() {
            renewal.caller = client.caller
            #expect(try busy.cell.step(.keptAlive(link: UInt64(link + 1), renewal), at: busy.now).isEmpty)
        }
        #expect(try busy.cell.tick(at: busy.now).count == 2)
    }

    @Test("C61: a session without a handle and without a call ends after a minute")
    func idle() throws {
        let (idle, holding) = (try cell.client(keepsWhenIdle: false), try cell.client(keepsWhenIdle: false))
        try cell.open("/f", by: holding)
        // The last renewal is at 59 s, and its lease of 12 s runs out.
        try cell.pass(seconds: 70)
        #expect(!idle.hasEnded && idle.leaseMillis == 1_000)
        try cell.pass(seconds: 1)
        #expect(idle.hasEnded && !holding.hasEnded)
    }

    @Test(
        "C66: time without a master counts against no session, whether another master comes or the same goes on",
        arguments: [true, false])
    func clockStops(failsOver: Bool) throws {
        bob.isSilent = true
        cell.standStill(seconds: 40)
        if failsOver { try cell.failOver() }
        try cell.pass(seconds: 5)
        try cell.keepAlive(bob)
        #expect(!bob.hasEnded && !anna.hasEnded)
    }

    @Test("C38, C67: a new master has a new epoch, tells every session so, and refuses calls of the old one")
    func epochs() throws {
        let before = anna.caller
        try cell.failOver()
        #expect(
            anna.caller.epoch == before.epoch + 1 && anna.events == ["failOver /"]
                && bob.events == ["failOver /"])
        #expect(
            try refusal { try cell.call(.getStat, by: anna, annas) { $0.caller = before } } == .unavailable)
        try cell.keepAlive(anna) { $0.caller = before }
        #expect(anna.leaseMillis == 0)
    }

    @Test(
        "C69: after a fail-over no write takes effect until every session has acknowledged it or expired",
        arguments: [true, false])
    func recovery(comesBack: Bool) throws {
        bob.isSilent = true
        try cell.failOver()
        let write = try beginWrite()
        try cell.pass(seconds: 11)
        #expect(try cell.answers[write] == nil && cell.text(of: annas, by: anna) == "old")
        bob.isSilent = !comesBack
        try comesBack ? cell.keepAlive(bob) : cell.pass(seconds: 1)
        #expect(try cell.text(of: annas, by: anna) == "new")
    }

    @Test(
        "C27, C68, C70: locks and handles outlast a fail-over with their modes, and a handle that is closed then stays closed"
    )
    func handles() throws {
        let sequencer = try cell.call(.acquire, by: anna, annas).sequencer
        let reader = try cell.open("/f", by: bob) { ($0.rights.writes, $0.events.contents) = (false, true) }
        try cell.failOver()
        #expect(
            try cell.call(.getSequencer, by: anna, annas).sequencer == sequencer
                && cell.call(.tryAcquire, by: bob, bobs).sequencer == "")
        #expect(try refusal { try cell.write("x", to: reader, by: bob) } == .denied)
        try cell.write("x", to: annas, by: anna)
        #expect(bob.events.last == "contentsModified /f")
        try cell.call(.close, by: bob, bobs)
        #expect(try refusal { try cell.call(.getStat, by: bob, bobs) } == .invalidHandle)
    }

    @Test("C71: a minute after a fail-over, ephemeral files go whose handles nobody has used")
    func ephemerals() throws {
        let used = try cell.open("/used", by: anna) { $0.isEphemeral = true }
        try cell.open("/forgotten", by: anna) { $0.isEphemeral = true }
        try cell.failOver()
        try cell.call(.close, by: bob, try cell.open("/used", by: bob))
        try cell.pass(seconds: 59)
        try cell.call(.getStat, by: anna, used)
        #expect(try cell.stat("/forgotten") != nil)
        try cell.pass(seconds: 1)
        #expect(try cell.stat("/forgotten") == nil && cell.stat("/used") != nil)
    }

    @Test("a handle that is used while its file's deletion is in the log does not seem to keep the file")
    func usedTooLate() throws {
        let late = try cell.open("/late", by: anna) { $0.isEphemeral = true }
        try cell.failOver()
        try cell.pass(seconds: 59)
        var (master, held) = (cell.cell.master, [MasterOutput]())
        let now = cell.now + .seconds(1)
        try cell.cell.store.read { try master.step([.ticked(leader: 2)], reading: $0, at: now, into: &held) }
        var request = CellRequest()
        (request.caller, request.handle) = (anna.caller, late.handle)
        func stat() throws -> CellAnswer? {
            let said = try cell.cell.step(.called(1, .getStat, request), of: &master, at: now)
            for case .answer(1, let result) in said { return try result.get() }
            return nil
        }
        #expect(try refusal(stat) == .unavailable)
        for case .propose(let token, let command) in held {
            let outcome = try cell.cell.apply(command)
            _ = try cell.cell.step(.decided(token: token, outcome), of: &master, at: now)
        }
        #expect(try refusal(stat) == .invalidHandle && cell.stat("/late") == nil)
    }

    @Test("the number of another write does not make an Open a creation that is repeated")
    func noBorrowedCreation() throws {
        try cell.call(.setContents, by: anna, annas) { $0.number = 5 }
        #expect(try refusal { try cell.open("/f", by: anna) { $0.number = 5 } } == .conflict)
    }

    @Test("C73: the digest that members compare covers the cell")
    func digest() throws {
        let before = try cell.cell.store.read { try StoreDigest(of: $0) }
        try cell.call(.acquire, by: anna, annas)
        let held = try cell.cell.store.read { try StoreDigest(of: $0) }
        // A release takes no revision, so only the cell's own rows differ.
        try cell.call(.release, by: anna, annas)
        #expect(try held != before && cell.cell.store.read { try StoreDigest(of: $0) } != held)
    }

    @Test(
        "a write that is sent again takes effect once, also at the next master, and an earlier one not at all"
    )
    func once() throws {
        func write(_ number: UInt64) throws -> CellStat? {
            try cell.call(.setContents, by: anna, annas) { $0.number = number }.stat
        }
        let first = try write(5)
        try cell.write("bob's", to: bobs, by: bob)
        try cell.failOver()
        #expect(
            try write(5) == first && refusal { try write(4) } == .conflict
                && cell.text(of: annas, by: anna) == "bob's")
        for _ in 0..<2 {
            #expect(
                try cell.open("/new", by: anna) {
                    ($0.number, $0.creation, $0.handleNumber) = (6, .always, 1)
                }.isCreated)
        }
        for _ in 0..<2 { try cell.call(.delete, by: anna, annas) { $0.number = 7 } }
    }
}
