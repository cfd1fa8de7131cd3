import Testing

@testable import Coordination

@Suite("Nodes, services and checks in transactions") struct CatalogTransactionTests {
    private func node(_ name: String) -> PlaceOperation.Place {
        .node(CatalogNode(name: name, address: "10.0.0.9"))
    }
    private func service(_ id: String, on node: String) -> PlaceOperation.Place {
        .service(CatalogService(id: id, name: id), on: node)
    }
    private func check(_ id: String, of service: String, on node: String) -> PlaceOperation.Place {
        var check = CatalogCheck(id: id)
        check.serviceID = service
        return .check(check, on: node)
    }

    private func refusals(_ operations: [PlaceOperation], in catalog: Catalog) throws -> [OperationRefusal] {
        guard
            case .failedTransaction(let failures) = try catalog.apply(
                .transaction(operations.map { .place($0) }))
        else { return [] }
        return failures.map(\.refusal)
    }

    @Test("later operations see earlier ones, and what they make is told with its index")
    func sees() throws {
        let catalog = try Catalog()
        let outcome = try catalog.apply(
            .transaction([
                .place(.init(.set, node("m"))), .key(.put(Catalog.bytes("k"), value: [1], flags: 0, .none)),
                .place(.init(.set, service("web", on: "m"))),
                .place(.init(.set, check("c", of: "web", on: "m"))),
                .place(.init(.get, node("m"))),
            ]))
        guard case .transaction(let results) = outcome else {
            Issue.record("\(outcome)")
            return
        }
        #expect(results.count == 5)
        guard case .node(let made) = results[0], case .node(let found) = results[4] else {
            Issue.record("\(results)")
            return
        }
        #expect(made == found && made.created > 0)
        #expect(try catalog.read { try $0.offers(of: "web") }.count == 1)
        #expect(try catalog.key("k")?.modified == made.modified)
    }

    @Test("where one fails nothing is changed, and each failure is told")
    func nothing() throws {
        let catalog = try Catalog()
        #expect(
            try refusals(
                [
                    .init(.set, node("m")), .init(.get, service("none", on: "m")),
                    .init(.set, service("web", on: "nowhere")), .init(.set, check("c", of: "none", on: "m")),
                    .init(.setAtIndex, node("m"), index: 1), .init(.delete, node("m")),
                    .init(.get, node("m")),
                ], in: catalog) == [.absent, .noNode, .noService, .staleIndex, .absent])
        #expect(try catalog.read { try $0.node("m") } == nil)
    }

    @Test("what stands on a node goes with it, also in the eyes of later operations")
    func ends() throws {
        let catalog = try Catalog()
        #expect(
            try refusals([.init(.set, node("m")), .init(.set, service("web", on: "m"))], in: catalog).isEmpty)
        #expect(
            try refusals([.init(.delete, node("m")), .init(.get, service("web", on: "m"))], in: catalog) == [
                .absent
            ])
        let index = UInt64(try #require(try catalog.read { try $0.node("m") }).modified)
        #expect(try refusals([.init(.deleteAtIndex, node("m"), index: index)], in: catalog).isEmpty)
        #expect(try catalog.read { try $0.offers(of: "web") }.isEmpty)
    }
}
