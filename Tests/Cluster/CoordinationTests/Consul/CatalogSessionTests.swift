import Automata
import Testing

@testable import Coordination

@Suite("Sessions of the catalog") struct CatalogSessionTests {
    /// Leaders that look every 50 ms at the clock of the cluster.
    private struct Leaders {
        let catalog: Catalog
        var now = Instant.zero
        var clock = CatalogClock()

        mutating func pass(_ milliseconds: UInt64) throws {
            for _ in 0..<milliseconds / 50 {
                now = now + .milliseconds(50)
                try look()
            }
        }

        mutating func look() throws {
            let look = try catalog.read { try $0.clock() }
            if let command = clock.onLook(look, at: now) { try catalog.apply(command) }
        }
    }

    private func isThere(_ id: UniqueID, in catalog: Catalog) throws -> Bool {
        try catalog.read { try $0.session(id) } != nil
    }

    @Test("a session lasts for twice its time after it was heard last, or a second less")
    func timed() throws {
        let catalog = try Catalog()
        var leaders = Leaders(catalog: catalog)
        let session = try catalog.session(ttl: 10_000)
        try leaders.pass(18_000)
        #expect(try isThere(session, in: catalog))
        try catalog.apply(.renewSession(session))
        try leaders.pass(18_000)
        #expect(try isThere(session, in: catalog))
        try leaders.pass(2_200)
        #expect(try !isThere(session, in: catalog))
        #expect(try catalog.apply(.renewSession(session)) == .noSuchSession)
    }

    @Test(
        "nobody's time is shortened by what has passed before, whether nobody counted on the clock or its leader stood still",
        arguments: [true, false])
    func notEarly(isQuiet: Bool) throws {
        let catalog = try Catalog()
        var leaders = Leaders(catalog: catalog)
        if !isQuiet { _ = try catalog.session(ttl: 86_400_000) }
        try leaders.look()
        if isQuiet { try leaders.pass(600_000) } else { leaders.now = leaders.now + .seconds(600) }
        let session = try catalog.session(ttl: 10_000)
        var check = CatalogCheck(id: "c")
        (check.span, check.status) = (1_000, CatalogCheck.passing)
        var node = CatalogRegistration(CatalogNode(name: "n", address: "a"))
        node.checks = [check]
        try catalog.apply(.register(node))
        func status() throws -> String? { try catalog.read { try $0.checks(of: "n").first?.status } }
        try leaders.pass(1_000)
        #expect(try status() == CatalogCheck.passing)
        try leaders.pass(1_400)
        #expect(try status() == CatalogCheck.critical)
        try leaders.pass(15_600)
        #expect(try isThere(session, in: catalog))
        try leaders.pass(3_000)
        #expect(try !isThere(session, in: catalog))
    }

    @Test("a change of leader neither ends a session early nor gives it its whole time again")
    func leaders() throws {
        let catalog = try Catalog()
        var leaders = Leaders(catalog: catalog)
        let session = try catalog.session(ttl: 10_000)
        for _ in 0..<3 {
            try leaders.pass(5_000)
            leaders.clock = CatalogClock()
        }
        #expect(try isThere(session, in: catalog))
        try leaders.pass(12_000)
        #expect(try !isThere(session, in: catalog))
    }

    @Test("a log that was held up takes no more than one step of the clock from what it applies then")
    func heldUp() throws {
        let catalog = try Catalog()
        var leaders = Leaders(catalog: catalog)
        let session = try catalog.session(ttl: 10_000)
        try leaders.look()
        leaders.now = leaders.now + .seconds(1)
        let late = leaders.clock.onLook(try catalog.read { try $0.clock() }, at: leaders.now)
        leaders.now = leaders.now + .seconds(3)
        try catalog.apply(.renewSession(session))
        try catalog.apply(try #require(late))
        try leaders.pass(18_700)
        #expect(try isThere(session, in: catalog))
        try leaders.pass(300)
        #expect(try !isThere(session, in: catalog))
    }

    @Test("of two that take themselves for the leader one tells the time")
    func twoLeaders() throws {
        let catalog = try Catalog()
        let session = try catalog.session(ttl: 10_000)
        var clocks = [CatalogClock(), CatalogClock()]
        var now = Instant.zero
        for _ in 0..<340 {
            now = now + .milliseconds(50)
            let look = try catalog.read { try $0.clock() }
            for index in clocks.indices {
                if let command = clocks[index].onLook(look, at: now) { try catalog.apply(command) }
            }
        }
        #expect(try isThere(session, in: catalog), "17 seconds have passed")
    }

    @Test(
        "what a session held is free with its end, or goes; and nobody acquires it before the delay is over",
        arguments: [CatalogSession.Behavior.release, .delete])
    func delays(behavior: CatalogSession.Behavior) throws {
        let catalog = try Catalog()
        var leaders = Leaders(catalog: catalog)
        let (gone, other) = (try catalog.session(delay: .seconds(5), behavior), try catalog.session())
        try catalog.put("a", "1", .acquired(by: gone))
        try catalog.put("b", "1", .acquired(by: gone))
        try catalog.put("c", "1")
        try leaders.pass(1_900)
        let end = leaders.now
        try catalog.apply(.endSession(gone))
        #expect(try catalog.names("") == (behavior == .release ? ["a", "b", "c"] : ["c"]))
        #expect(try catalog.key("a")?.session == nil)
        while leaders.now.since(end) < .seconds(9), try catalog.put("a", "2", .acquired(by: other)) != nil {
            try leaders.pass(50)
        }
        let waited = leaders.now.since(end)
        #expect(waited >= .seconds(5) && waited <= .milliseconds(5_200))
        #expect(try catalog.put("b", "2", .acquired(by: other)) == nil)
        #expect(try catalog.key("a")?.lockIndex == 2)
    }

    @Test("the time that a former leader has told shortens no delay, however late it reaches the log")
    func formerLeader() throws {
        let catalog = try Catalog()
        var leaders = Leaders(catalog: catalog)
        let gone = try catalog.session(delay: .seconds(5), .release)
        let other = try catalog.session(ttl: 60_000)
        try catalog.put("a", "1", .acquired(by: gone))
        try leaders.look()
        leaders.now = leaders.now + .seconds(1)
        let late = leaders.clock.onLook(try catalog.read { try $0.clock() }, at: leaders.now)
        leaders.clock = CatalogClock()
        try catalog.apply(.endSession(gone))
        try leaders.look()
        try catalog.apply(try #require(late))
        try leaders.pass(4_950)
        #expect(try catalog.put("a", "2", .acquired(by: other)) != nil)
        try leaders.pass(250)
        #expect(try catalog.put("a", "2", .acquired(by: other)) == nil)
    }

    @Test("whoever lets go leaves no delay")
    func released() throws {
        let catalog = try Catalog()
        let (first, second) = (try catalog.session(delay: .seconds(15)), try catalog.session())
        try catalog.put("a", "", .acquired(by: first))
        try catalog.put("a", "", .released(by: first))
        try catalog.apply(.endSession(first))
        #expect(try catalog.put("a", "", .acquired(by: second)) == nil)
    }

    @Test("an id is written as it is read")
    func ids() {
        let text = "0123abcd-4567-89ef-0000-00000000000f"
        #expect(UniqueID(text)?.description == text)
        for wrong in [
            "", "short", text + "0", "0123abcd_4567-89ef-0000-00000000000f", "g" + text.dropFirst(),
        ] {
            #expect(UniqueID(wrong) == nil)
        }
    }
}
