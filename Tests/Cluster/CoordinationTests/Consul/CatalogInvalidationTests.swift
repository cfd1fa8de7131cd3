import Automata
import Testing

@testable import Coordination

@Suite("Invalidated Consul sessions and deleted locks") struct CatalogInvalidationTests {
    @Test("a lock-delay starts only with a time from a leader that has seen the session end")
    func lockDelayStart() throws {
        let catalog = try Catalog()
        let holder = try catalog.session(delay: .seconds(1))
        let next = try catalog.session()
        try catalog.put("k", "", .acquired(by: holder))
        let earlier = try catalog.read { try $0.clock() }.revision
        try catalog.apply(.endSession(holder))
        let later = try catalog.read { try $0.clock() }.revision
        try catalog.apply(.tellTime(from: 0, to: 100, seen: earlier))
        try catalog.apply(.tellTime(from: 100, to: 1_200, seen: later))
        #expect(try catalog.put("k", "", .acquired(by: next)) == .delayed)
        try catalog.apply(.tellTime(from: 1_200, to: 2_201, seen: later))
        #expect(try catalog.put("k", "", .acquired(by: next)) == nil)
    }

    @Test("a deleted key that a transaction locks and deletes again is listed under one deletion")
    func oneDeletion() throws {
        let catalog = try Catalog()
        let key = Catalog.bytes("k")
        let session = try catalog.session()
        try catalog.put("k", "")
        try catalog.delete("k")
        try catalog.apply(
            .transaction([
                .key(.put(key, value: [], flags: 0, .acquired(by: session))), .key(.delete(key, index: nil)),
            ]))
        try catalog.read { reader in
            var listed: [Int64] = []
            try CatalogTable.deletions.visit(in: reader.reader) { row, _ in
                listed.append(row.bigEndian(Int64.self, at: 0))
                return true
            }
            #expect(try listed == [reader.deletion(of: key)])
            #expect(try CatalogState(from: reader.reader).goneKeys == 1)
        }
    }

    @Test(
        "a session ends when its service check fails or is deregistered, alone or with its service",
        arguments: [
            CatalogCommand.updateCheck(node: "n", check: "http", status: CatalogCheck.critical, output: ""),
            .deregister(node: "n", service: nil, check: "http"),
            .deregister(node: "n", service: "web", check: nil),
        ])
    func serviceCheck(command: CatalogCommand) throws {
        let catalog = try Catalog()
        var check = CatalogCheck(id: "http")
        (check.serviceID, check.status) = ("web", CatalogCheck.passing)
        var registration = CatalogRegistration(CatalogNode(name: "n", address: "10.0.0.1"))
        (registration.service, registration.checks) = (CatalogService(id: "web", name: "web"), [check])
        try catalog.apply(.register(registration))
        var session = CatalogSession(node: "n")
        session.serviceChecks = [.init(id: "http", namespace: "")]
        try catalog.apply(.createSession(UniqueID(high: 1, low: 1), session))
        let unrelated = try catalog.session()
        #expect(try catalog.read { try $0.sessions() }.count == 2)
        try catalog.apply(command)
        #expect(try catalog.read { try $0.sessions() }.map(\.id) == [unrelated])
    }
}
