import Automata
import Testing

@testable import Coordination

@Suite("Shortcuts of the Consul state machine for large data") struct CatalogScaleTests {
    private func register(check id: String, _ status: String, in catalog: Catalog) throws {
        var check = CatalogCheck(id: id)
        check.status = status
        var registration = CatalogRegistration(CatalogNode(name: "n", address: "10.0.0.1"))
        registration.checks = [check]
        try catalog.apply(.register(registration))
    }

    @Test("among many sessions, one that depends on a new check ends with it")
    func manySessions() throws {
        let catalog = try Catalog()
        for check in ["alive", "late"] { try register(check: check, "passing", in: catalog) }
        for number in UInt64(1)...41 {
            if number == 41 { try register(check: "other", "critical", in: catalog) }
            var session = CatalogSession(node: "N")
            session.nodeChecks = [number == 41 ? "LATE" : "alive"]
            try catalog.apply(.createSession(UniqueID(high: 9, low: number), session))
        }
        try register(check: "late", "critical", in: catalog)
        var remaining = 0
        try catalog.read { try $0.visitSessions(of: "n") { _, _ in remaining += 1 } }
        #expect(remaining == 40)
        try register(check: "alive", "critical", in: catalog)
        #expect(try catalog.read { try $0.sessions() }.isEmpty)
    }

    @Test("the deletion of a large tree leaves the tombstones that release 0.3 leaves")
    func largeTree() throws {
        let (catalog, count) = (try Catalog(), 30_100)
        let names = (0..<count).map { Catalog.bytes("t/\(100_000 + $0)") }
        for start in stride(from: 0, to: count, by: 700) {
            try catalog.apply(
                .transaction(names[start..<start + 700].map { .key(.put($0, value: [], flags: 0, .none)) }))
        }
        let session = UniqueID(high: 9, low: 9)
        try catalog.apply(.createSession(session, CatalogSession(node: "n")))
        #expect(try catalog.put("t/129000", "", .acquired(by: session)) == nil)
        try catalog.apply(.key(.deleteTree(Catalog.bytes("t/")), fence: nil))
        var left: [[UInt8]] = []
        try catalog.read { try $0.visitDeletions(below: []) { key, _, _ in left.append(key) } }
        // Once the floor has reached the revision, every 256th deletion drops all tombstones.
        #expect(left == names.suffix(count % 256))
        #expect(try catalog.read { try $0.lockIndex(of: Catalog.bytes("t/129000")) } == 1)
    }

    @Test("a name is known to have one key only if no other scalar decomposes to one of its letters")
    func oneKey() {
        for (name, equivalent) in [("K", "\u{212A}"), (";", "\u{37E}"), ("`", "\u{1FEF}"), ("é", "e\u{301}")]
        {
            #expect(StableUnicode.areEqual(name, equivalent))
            #expect(CatalogNames.hasOneKey(name) == CatalogNames.areSame(name, equivalent))
        }
    }
}
