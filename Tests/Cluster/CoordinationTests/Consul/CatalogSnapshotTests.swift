import Testing

@testable import Coordination

@Suite("Pictures of the catalog") struct CatalogSnapshotTests {
    private let picture = UniqueID(high: 1, low: 2)

    private func filled() throws -> Catalog {
        let catalog = try Catalog()
        try catalog.put("a", "1")
        try catalog.put("b", "2")
        var registration = CatalogRegistration(CatalogNode(name: "m", address: "10.0.0.2"))
        registration.service = CatalogService(id: "w1", name: "web")
        try catalog.apply(.register(registration))
        var document = CatalogDocument(.policy, "1", text: "rules")
        document.alias = "reader"
        try catalog.apply(.changeDocuments([.put(document, index: 0)]))
        return catalog
    }

    @Test("a picture in several parts takes the place of everything, and no index falls")
    func restored() throws {
        let catalog = try filled()
        let rows = try catalog.read { try $0.snapshot() }
        try CatalogReader.check(rows)
        let session = try catalog.session()
        try catalog.put("a", "3", .acquired(by: session))
        try catalog.put("c", "4")
        try catalog.apply(.deregister(node: "m", service: nil, check: nil))
        try catalog.apply(.changeDocuments([.remove(.policy, "1", index: nil)]))
        let index = try catalog.read { try $0.keysIndex() }
        try catalog.apply(.restore(SnapshotPart(of: picture, from: 0, Array(rows.prefix(2)), isLast: false)))
        #expect(try catalog.names("") == ["a", "b", "c"])
        try catalog.apply(
            .restore(SnapshotPart(of: picture, from: 2, Array(rows.dropFirst(2)), isLast: true)))
        #expect(try catalog.names("") == ["a", "b"])
        let key = try #require(try catalog.key("a"))
        #expect(key.value == Catalog.bytes("1") && key.session == nil && key.lockIndex == 1)
        #expect(key.modified > index)
        #expect(try catalog.read { try $0.offers(of: "web") }.map(\.node.name) == ["m"])
        #expect(try catalog.read { try $0.document(.policy, alias: "reader") }?.text == "rules")
        #expect(try catalog.read { try $0.sessions() }.isEmpty)
    }

    @Test("a restore changes only the keys that differ, and the last of several rows for a key wins")
    func onlyDifferences() throws {
        let catalog = try Catalog()
        for name in ["a", "b", "c", "d", "e", "g"] { try catalog.put(name, "old") }
        let before = try catalog.read { try $0.keysIndex() }
        let staged = [("f", "new"), ("c", "old"), ("b", "old"), ("d", "new"), ("c", "new"), ("d", "old")]
        let rows = staged.map {
            SnapshotRow(key: Catalog.bytes($0), value: Catalog.bytes($1), flags: 0, lockIndex: 0)
        }
        try catalog.apply(.restore(SnapshotPart(of: picture, from: 0, rows, isLast: true)))
        #expect(try catalog.names("") == ["b", "c", "d", "f"])
        let keys = try ["b", "c", "d", "f"].map { try #require(try catalog.key($0)) }
        #expect(keys.map(\.value) == ["old", "new", "old", "new"].map(Catalog.bytes))
        #expect(keys[0].modified < before && keys[1].modified > before)
    }

    @Test("what came of a picture that nobody has ended goes with the next one's beginning")
    func brokenOff() throws {
        let catalog = try filled()
        let rows = try catalog.read { try $0.snapshot() }
        func begin(_ picture: UInt64) throws {
            let picture = UniqueID(high: 1, low: picture)
            try catalog.apply(
                .restore(SnapshotPart(of: picture, from: 0, Array(rows.prefix(2)), isLast: false)))
        }
        for picture in 1...3 { try begin(UInt64(picture)) }
        var arrived = 0
        try catalog.read {
            try CatalogTable.arriving.visit(in: $0.reader) { _, _ in
                arrived += 1
                return true
            }
        }
        #expect(arrived == 2)
    }

    @Test("a picture of which a part is missing changes nothing")
    func incomplete() throws {
        let catalog = try filled()
        let rows = try catalog.read { try $0.snapshot() }
        let outcome = try catalog.apply(
            .restore(SnapshotPart(of: picture, from: 2, Array(rows.dropFirst(2)), isLast: true)))
        #expect(outcome == .noSuchPlace)
        #expect(try catalog.names("") == ["a", "b"])
    }
}
