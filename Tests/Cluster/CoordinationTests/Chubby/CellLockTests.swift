import ChubbyProtocol
import Testing

@testable import Coordination

@Suite("Locks of a cell") struct CellLockTests {
    let cell: TestCell
    let anna: TestCell.Client
    let bob: TestCell.Client
    let annas: CellAnswer
    let bobs: CellAnswer

    init() throws {
        cell = try TestCell()
        (anna, bob) = (try cell.client("anna"), try cell.client("bob"))
        annas = try cell.open("/l", by: anna) {
            ($0.lockDelayMillis, $0.events.lockConflict) = (20_000, true)
        }
        bobs = try cell.open("/l", by: bob) { $0.events.lockAcquired = true }
    }

    private func tries(_ client: TestCell.Client, _ handle: CellAnswer, shared: Bool = false) throws
        -> LockSequencer?
    {
        try? LockSequencer(try cell.call(.tryAcquire, by: client, handle) { $0.isShared = shared }.sequencer)
    }

    private func isValid(_ sequencer: LockSequencer?) throws -> Bool {
        try !cell.call(.checkSequencer, by: bob) { $0.sequencer = sequencer?.description ?? "" }.sequencer
            .isEmpty
    }

    @Test(
        "C23, C29: a lock has one writer or many readers, and a new generation whenever it goes from free to held"
    )
    func modes() throws {
        let first = try #require(try tries(anna, annas, shared: true))
        #expect(try tries(bob, bobs) == nil && tries(bob, bobs, shared: true) == first)
        try cell.call(.release, by: anna, annas)
        #expect(try tries(anna, annas) == nil)
        try cell.call(.release, by: bob, bobs)
        let second = try #require(try tries(anna, annas))
        #expect(
            try second.generation > first.generation && cell.stat("/l")?.lockGeneration == second.generation)
        #expect(try tries(bob, bobs, shared: true) == nil)
        try cell.call(.delete, by: anna, annas)
        #expect(try tries(bob, try cell.open("/l", by: bob))!.generation > second.generation)
    }

    @Test("C30, C31: a lock keeps nobody from the file, and takes the right to write in both modes")
    func advisory() throws {
        #expect(try tries(anna, annas) != nil)
        try cell.write("x", to: bobs, by: bob)
        let reader = try cell.open("/m", by: bob) { $0.rights = HandleRights(reads: true, writes: false) }
        #expect(try refusal { try cell.call(.tryAcquire, by: bob, reader) { $0.isShared = true } } == .denied)
    }

    @Test(
        "C32, C33, C50: a sequencer names lock, mode and generation, and is valid while the lock is held so")
    func sequencers() throws {
        let sequencer = try #require(try tries(anna, annas))
        #expect(sequencer.description == "exclusive:\(try cell.stat("/l")!.lockGeneration):/ls/east/l")
        #expect(try cell.call(.getSequencer, by: anna, annas).sequencer == sequencer.description)
        #expect(
            try isValid(sequencer)
                && !isValid(try LockSequencer(sequencer.description.replacing("exclusive", with: "shared"))))
        let file = try cell.open("/f", by: anna)
        try cell.call(.setContents, by: anna, file) { $0.sequencer = sequencer.description }
        try cell.call(.release, by: anna, annas)
        #expect(try !isValid(sequencer) && tries(bob, bobs) != nil && !isValid(sequencer))
        for method in [CellMethod.setContents, .getContentsAndStat, .delete] {
            #expect(
                try refusal { try cell.call(method, by: anna, file) { $0.sequencer = sequencer.description } }
                    == .staleSequencer)
        }
    }

    @Test("a write whose lock is lost while it waits for an invalidation is refused")
    func fencedInTheLog() throws {
        let (sequencer, file) = (try #require(try tries(anna, annas)), try cell.open("/f", by: anna))
        try cell.open("/f", by: bob) { $0.caches = true }
        bob.acknowledges = false
        let write = try cell.begin(.setContents, by: anna, file) { $0.sequencer = sequencer.description }
        try cell.call(.release, by: anna, annas)
        bob.acknowledges = true
        try cell.pass(seconds: 1)
        #expect(cell.answers[write] == .failure(.staleSequencer))
    }

    @Test(
        "C34: a lock whose holder has failed is delayed, by a minute at most, also across a fail-over",
        arguments: [false, true])
    func delay(failsOver: Bool) throws {
        #expect(try tries(anna, annas) != nil)
        #expect(try refusal { try cell.open("/l", by: anna) { $0.lockDelayMillis = 60_001 } } == .invalid)
        anna.isSilent = true
        try cell.pass(seconds: 12)
        #expect(anna.hasEnded)
        if failsOver { try cell.failOver() }
        let waiting = try cell.begin(.acquire, by: bob, bobs)
        try cell.pass(seconds: 19)
        #expect(cell.answers[waiting] == nil)
        try cell.pass(seconds: 1)
        #expect(try cell.answers[waiting]?.get().sequencer.isEmpty == false)
    }

    @Test("the delay outlasts an ephemeral file")
    func delayOfEphemeral() throws {
        let file = try cell.open("/e", by: anna) { ($0.isEphemeral, $0.lockDelayMillis) = (true, 5_000) }
        #expect(try tries(anna, file) != nil)
        anna.isSilent = true
        try cell.pass(seconds: 13)
        let new = try cell.open("/e", by: bob)
        #expect(try new.isCreated && tries(bob, new) == nil)
        try cell.pass(seconds: 5)
        #expect(try tries(bob, new) != nil)
    }

    @Test("C35: Release, Close and the orderly end of a session free a lock at once", arguments: 0..<3)
    func atOnce(way: Int) throws {
        #expect(try tries(anna, annas) != nil)
        if way < 2 {
            try cell.call(way == 0 ? .release : .close, by: anna, annas)
        } else {
            try cell.keepAlive(anna) { $0.ends = true }
        }
        #expect(try tries(bob, bobs) != nil)
    }

    @Test("C40, C41: others hear that a lock was acquired, and its holder that somebody wants it")
    func events() throws {
        #expect(try tries(anna, annas) != nil && tries(bob, bobs) == nil)
        #expect(bob.events == ["lockAcquired /l"] && anna.events == ["lockConflict /l"])
    }

    @Test(
        "C49: Acquire waits in the order of arrival, no reader passes a writer, and a call that is given up leaves the queue"
    )
    func queue() throws {
        let others = try (0..<2).map { _ in try cell.client() }
        let handles = try others.map { try cell.open("/l", by: $0) }
        #expect(try tries(anna, annas, shared: true) != nil)
        let (gone, writer) = (
            try cell.begin(.acquire, by: others[0], handles[0]), try cell.begin(.acquire, by: bob, bobs)
        )
        let reader = try cell.begin(.acquire, by: others[1], handles[1]) { $0.isShared = true }
        try cell.cancel(gone)
        #expect(cell.answers[writer] == nil && cell.answers[reader] == nil)
        try cell.call(.release, by: anna, annas)
        #expect(cell.answers[gone] == nil && cell.answers[writer] != nil && cell.answers[reader] == nil)
        try cell.call(.release, by: bob, bobs)
        #expect(try cell.answers[reader]?.get().sequencer.hasPrefix("shared:") == true)
    }

    @Test("an Acquire that comes late does not undo the Release behind it")
    func lateAcquire() throws {
        try cell.call(.release, by: anna, annas) { $0.number = 2 }
        #expect(try refusal { try cell.call(.acquire, by: anna, annas) { $0.number = 1 } } == .conflict)
        #expect(try tries(bob, bobs) != nil)
    }
}
