import Automata
import ChubbyProtocol
import Testing

@testable import Coordination

@Suite("Idle sessions and refused cleanups of a cell") struct CellCleanupTests {
    private static let corruption = Alarm(member: 1, kind: .corrupt)

    let cell: TestCell

    init() throws { cell = try TestCell() }

    @Test(
        "a write waits for the lease of an idle client that misses its responses",
        arguments: [57, 59, 60, 66])
    func idleCache(lastHeardSecond: Int) throws {
        let (idle, writer) = (try cell.client(keepsWhenIdle: false), try cell.client())
        let absence = try cell.call(.open, by: idle) { ($0.path, $0.caches) = ("/ls/local/stop", true) }
        try #require(absence.isCacheable)
        try cell.pass(seconds: lastHeardSecond)
        try #require(!idle.hasEnded)
        let leaseEnd = cell.now + .milliseconds(idle.leaseMillis)

        // Its KeepAlives still reach the master, but it learns nothing from the responses.
        idle.acknowledges = false
        try cell.pass(seconds: 4)
        let creation = try cell.begin(.open, by: writer) {
            ($0.path, $0.creation) = ("/ls/local/stop", .always)
        }
        while cell.now < leaseEnd {
            #expect(cell.answers[creation] == nil)
            try cell.pass(seconds: 1)
        }
        try cell.pass(seconds: 2)
        #expect(try idle.hasEnded && cell.answers[creation]?.get().isCreated == true)
    }

    @Test("a call makes an idle session renewable again")
    func idleThenActive() throws {
        let client = try cell.client(keepsWhenIdle: false)
        try cell.pass(seconds: 65)
        #expect(client.leaseMillis == 6_000)
        try cell.open("/f", by: client)
        try cell.pass(seconds: 30)
        #expect(!client.hasEnded && client.leaseMillis == 12_000)
    }

    @Test("a late copy of a write that a full store has refused takes no effect")
    func lateCopyOfRefusedWrite() throws {
        let client = try cell.client()
        let file = try cell.open("/f", by: client)
        func write(_ number: UInt64) throws -> CellRefusal.Kind? {
            try refusal {
                try cell.call(.setContents, by: client, file) {
                    ($0.number, $0.contents) = (number, Array("\(number)".utf8))
                }
            }
        }
        let full = Alarm(member: 1, kind: .noSpace)
        try cell.cell.setAlarm(full, raised: true)
        #expect(try write(1) == .overLimit && write(2) == .overLimit)
        try cell.cell.setAlarm(full, raised: false)
        #expect(try write(1) == .overLimit && write(2) == .overLimit)
        #expect(try cell.text(of: file, by: client) == "")
        #expect(try write(3) == nil && cell.text(of: file, by: client) == "3")
    }

    /// Anna holds a lock with a lock-delay of 5 s and falls silent. Returns Bob's waiting call.
    private func waitForFailedHolder() throws -> UInt64 {
        let (anna, bob) = (try cell.client("anna"), try cell.client("bob"))
        try cell.call(.acquire, by: anna, try cell.open("/lock", by: anna) { $0.lockDelayMillis = 5_000 })
        anna.isSilent = true
        return try cell.begin(.acquire, by: bob, try cell.open("/lock", by: bob))
    }

    private func raiseAlarm(forSeconds seconds: Int) throws {
        try cell.cell.setAlarm(Self.corruption, raised: true)
        try cell.pass(seconds: seconds)
        try cell.cell.setAlarm(Self.corruption, raised: false)
    }

    @Test("a session that expires during an alarm ends afterwards, and its lock-delay is observed")
    func refusedSessionEnd() throws {
        let waiting = try waitForFailedHolder()
        try raiseAlarm(forSeconds: 20)
        try cell.pass(seconds: 5)
        #expect(cell.answers[waiting] == nil)
        try cell.pass(seconds: 1)
        #expect(try cell.answers[waiting]?.get().sequencer.isEmpty == false)
    }

    @Test("a lock-delay that runs out during an alarm ends afterwards")
    func refusedDelayEnd() throws {
        let waiting = try waitForFailedHolder()
        try cell.pass(seconds: 13)
        try raiseAlarm(forSeconds: 10)
        #expect(cell.answers[waiting] == nil)
        try cell.pass(seconds: 1)
        #expect(try cell.answers[waiting]?.get().sequencer.isEmpty == false)
    }

    @Test("an ephemeral file that is closed during an alarm is deleted afterwards")
    func refusedDeletion() throws {
        let anna = try cell.client("anna")
        let file = try cell.open("/e", by: anna) { $0.isEphemeral = true }
        try cell.pass(seconds: 1)
        try cell.cell.setAlarm(Self.corruption, raised: true)
        try cell.call(.close, by: anna, file)
        try raiseAlarm(forSeconds: 3)
        #expect(try cell.stat("/e") != nil)
        try cell.pass(seconds: 1)
        #expect(try cell.stat("/e") == nil)
    }
}
