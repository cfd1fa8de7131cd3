import Testing

@testable import Coordination

@Suite("Documents of the catalog") struct CatalogDocumentTests {
    private func policy(_ name: String, alias: String = "", _ text: String = "") -> CatalogDocument {
        var document = CatalogDocument(.policy, name, text: text)
        document.alias = alias
        return document
    }

    @Test("one is found by either name, and its versions by their index")
    func versions() throws {
        let catalog = try Catalog()
        try catalog.apply(.changeDocuments([.put(policy("1", alias: "reader", "a"), index: 0)]))
        let first = try #require(try catalog.read { try $0.document(.policy, alias: "reader") })
        #expect(first.name == "1" && first.text == "a" && first.created == first.modified)
        try catalog.apply(
            .changeDocuments([.put(policy("1", alias: "writer", "b"), index: UInt64(first.modified))]))
        let second = try #require(try catalog.read { try $0.document(.policy, "1") })
        #expect(second.text == "b" && second.created == first.created && second.modified > first.modified)
        #expect(try catalog.read { try $0.document(.policy, alias: "reader") } == nil)
        #expect(try catalog.read { try $0.documentsIndex(.policy) } == second.modified)
        #expect(try catalog.read { try $0.documentsIndex(.token) } == 0)
        #expect(try catalog.read { try $0.documentsIndex() } == second.modified)
    }

    @Test("several are changed together, or none is")
    func together() throws {
        let catalog = try Catalog()
        try catalog.apply(.changeDocuments([.put(policy("1", alias: "taken"), index: nil)]))
        let index = try catalog.read { try $0.documentsIndex() }
        let taken = try catalog.apply(
            .changeDocuments([.put(policy("2"), index: 0), .put(policy("3", alias: "taken"), index: 0)]))
        #expect(taken == .refusedDocuments(.aliasTaken))
        let stale = try catalog.apply(
            .changeDocuments([.put(policy("2"), index: 0), .remove(.policy, "1", index: 1)]))
        #expect(stale == .refusedDocuments(.staleIndex(index)))
        #expect(try catalog.read { try $0.documents(.policy) }.map(\.name) == ["1"])
        try catalog.apply(
            .changeDocuments([.remove(.policy, "1", index: nil), .put(policy("2", alias: "taken"), index: 0)])
        )
        #expect(try catalog.read { try $0.documents(.policy) }.map(\.name) == ["2"])
    }
}
