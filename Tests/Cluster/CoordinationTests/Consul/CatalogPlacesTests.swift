import Automata
import Testing

@testable import Coordination

@Suite("Nodes, services and checks of the catalog") struct CatalogPlacesTests {
    private func register(
        _ service: CatalogService? = nil, _ checks: [CatalogCheck] = [], in catalog: Catalog
    ) throws {
        var registration = CatalogRegistration(CatalogNode(name: "n", address: "10.0.0.1"))
        (registration.service, registration.checks) = (service, checks)
        #expect(try catalog.apply(.register(registration)) != .noSuchPlace)
    }

    private func check(_ id: String, span: UInt64 = 0, of service: String = "") -> CatalogCheck {
        var check = CatalogCheck(id: id)
        (check.status, check.span, check.serviceID) = (CatalogCheck.passing, span, service)
        return check
    }

    private func session(_ id: UInt64, ttl: UInt64 = 0, dependingOn check: String, in catalog: Catalog) throws
        -> UniqueID
    {
        var session = CatalogSession(node: "n")
        (session.span, session.nodeChecks) = (ttl, [check])
        try catalog.apply(.createSession(UniqueID(high: 9, low: id), session))
        return UniqueID(high: 9, low: id)
    }

    @Test("a session and the check on which it depends may be due at the same time")
    func dueTogether() throws {
        let catalog = try Catalog()
        try register(nil, [check("c", span: 18_749)], in: catalog)
        let session = try session(1, ttl: 10_000, dependingOn: "c", in: catalog)
        try catalog.apply(.tellTime(from: 0, to: 20_000, seen: 99))
        #expect(try catalog.read { try $0.session(session) } == nil)
        #expect(try catalog.read { try $0.checks(of: "n").first?.status } == CatalogCheck.critical)
    }

    @Test("a check may be well for ever")
    func longestSpan() throws {
        let catalog = try Catalog()
        try catalog.apply(.tellTime(from: 0, to: 1 << 40, seen: 99))
        try register(nil, [check("c", span: .max)], in: catalog)
        try catalog.apply(.tellTime(from: 1 << 40, to: 1 << 41, seen: 99))
        #expect(try catalog.read { try $0.checks(of: "n").first?.status } == CatalogCheck.passing)
    }

    @Test("names with a zero byte, in other letters, and written in two ways are found again")
    func names() throws {
        let catalog = try Catalog()
        var odd = CatalogRegistration(CatalogNode(name: "x\u{0}y", address: "10.0.0.9"))
        odd.service = CatalogService(id: "web", name: "Web")
        try catalog.apply(.register(odd))
        #expect(try catalog.read { try $0.offers(of: "web") }.map(\.node.address) == ["10.0.0.9"])

        for name in ["caf\u{e9}", "cafe\u{301}"] {
            try register(CatalogService(id: "1", name: name), in: catalog)
        }
        try catalog.apply(.deregister(node: "n", service: "1", check: nil))
        #expect(try catalog.read { try $0.offers(of: "caf\u{e9}") }.isEmpty)
        #expect(try catalog.read { try $0.offers(of: "cafe\u{301}") }.isEmpty)

        try register(CatalogService(id: "Shop", name: "shop"), in: catalog)
        try register(nil, [check("Up", of: "shop")], in: catalog)
        #expect(try catalog.read { try $0.checks(of: "n").first?.serviceID } == "Shop")
        let session = try session(1, dependingOn: "up", in: catalog)
        try catalog.apply(.updateCheck(node: "n", check: "UP", status: CatalogCheck.critical, output: ""))
        #expect(try catalog.read { try $0.session(session) } == nil)
    }

    @Test("who waits for a service hears that a check has gone to another")
    func movedCheck() throws {
        let catalog = try Catalog()
        for name in ["web", "db"] { try register(CatalogService(id: name, name: name), in: catalog) }
        try register(nil, [check("c", of: "web")], in: catalog)
        func index() throws -> Int64 { try catalog.read { try $0.index(of: .service, "web") } }
        let before = try index()
        try register(nil, [check("c", of: "db")], in: catalog)
        #expect(try index() > before)
    }
}
