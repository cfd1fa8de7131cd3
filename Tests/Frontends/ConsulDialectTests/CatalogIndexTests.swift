import Coordination
import Member
import Testing

@testable import ConsulDialect

@Suite("The in-memory index of the catalog") struct CatalogIndexTests {
    private let world: ConsulWorld
    private var index: CatalogIndex { world.server.index }

    init() throws {
        world = try ConsulWorld()
        // The first request registers the member's own node.
        _ = try world.ask("GET", "/v1/status/leader")
    }

    private func register(
        _ node: String, at address: String = "10.0.0.1", service id: String = "web",
        serviceAddress: String = "", status: String = "passing"
    ) {
        var registration = CatalogRegistration(CatalogNode(name: node, address: address))
        var service = CatalogService(id: id, name: id)
        service.address = serviceAddress
        var check = CatalogCheck(id: "check-\(id)")
        (check.serviceID, check.status) = (id, status)
        (registration.service, registration.checks) = (service, [check])
        world.apply(.register(registration))
    }

    private func seen(_ view: any OrderedReader, within budget: RequestBudget = .unlimited) throws
        -> SeenCatalog
    {
        try SeenCatalog(view, for: nil, world.server.access, within: budget)
    }

    /// Compares every kind of lookup with a scan of the same view.
    private func expectSameAsScan(in view: any OrderedReader, isLatest: Bool = true) throws {
        let seen = try seen(view)
        let nodes = try seen.nodes()
        for status in ["passing", "critical", "other", "any"] {
            let scanned = try nodes.flatMap { node in
                try seen.checks(of: node.name) { status == "any" || $0.status == status }
                    .map { "\(node.name) \($0.check.id) \($0.check.status)" }
            }
            var found: [String] = []
            try index.visitChecks(withStatus: status, in: seen) { node, check, _ in
                found.append("\(node.name.text) \(check.id.text) \(check.status.text)")
            }
            #expect(found == scanned)
        }
        let services = try seen.allServices().map(\.service)
        for last in UInt8(1)...3 {
            let (bytes, text) = ([10, 0, 0, last], "10.0.0.\(last)")
            #expect(try index.node(withAddress: bytes, in: seen) == nodes.first { $0.address == text })
            #expect(try index.service(withAddress: bytes, in: seen) == services.first { $0.address == text })
        }
        for name in ["web", "db"] {
            let scanned = try seen.offers(of: name).map {
                CatalogNames.identity(of: $0.node.name) + CatalogNames.identity(of: $0.service.id)
            }
            let places = try index.places(of: CatalogNames.identity(of: name), in: seen)
            #expect(places == scanned || places == nil && !isLatest)
        }
        let agents = try nodes.filter {
            try seen.all.registeredCheck("serfHealth", on: $0.name)?.span ?? 0 > 0
        }
        #expect(try RemoteAgent.nodes(in: seen, using: index, besides: []).map(\.node) == agents)
        #expect(try index.memberNodes(in: view).map(\.node) == nodes.filter(MemberNodes.isMember))
        guard isLatest else { return }
        let sessions = try seen.all.sessions().count
        #expect(
            try index.totals(in: seen)
                == IndexContents.Totals(
                    nodes: nodes.count, serviceInstances: services.count, sessions: sessions))
    }

    @Test("after any writes, lookups in the latest view and in older ones equal a scan")
    func equalsScan() throws {
        var state: UInt64 = 7
        func pick<Element>(_ elements: Element...) -> Element {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return elements[Int(state >> 33) % elements.count]
        }
        var views: [any OrderedView] = []
        var sessions: [String] = []
        for _ in 0..<200 {
            let (node, service) = (pick("a", "A", "a-b", "ab", "Ünï", "z"), pick("web", "Db", "cache"))
            switch pick(0, 0, 0, 0, 1, 2, 3, 4, 5, 6) {
            case 0:
                register(
                    node, at: pick("10.0.0.1", "10.0.0.2", "host.example"), service: service,
                    serviceAddress: pick("", "10.0.0.2", "10.0.0.3"), status: pick("passing", "critical"))
            case 1: world.apply(.deregister(node: node, service: pick(service, nil), check: nil))
            case 2:
                world.apply(
                    .deregister(node: node, service: nil, check: pick("check-\(service)", "serfHealth")))
            case 3:
                world.apply(.updateCheck(node: node, check: "check-\(service)", status: "other", output: ""))
            case 4:
                var registration = CatalogRegistration(CatalogNode(name: node, address: "10.0.0.3"))
                var check = CatalogCheck(id: "serfHealth")
                check.span = pick(0, 10_000, 10_000)
                registration.checks = [check]
                world.apply(.register(registration))
            case 5: sessions.append(try world.session())
            default: _ = try sessions.popLast().map { try world.ask("PUT", "/v1/session/destroy/\($0)") }
            }
            views.append(try world.service.openView())
            // Sometimes several writes pass between two lookups.
            guard pick(true, false) else { continue }
            try expectSameAsScan(in: views[views.count - 1])
            try expectSameAsScan(in: views[max(0, views.count - pick(2, 3, 9))], isLatest: false)
        }
        for view in views { view.close() }
        #expect(index.buildCount == 1)
    }

    @Test("a view that is older than the remembered updates still gets its own results")
    func veryOldView() throws {
        register("a", status: "critical")
        let old = try world.service.openView()
        defer { old.close() }
        try expectSameAsScan(in: old)
        world.apply(.deregister(node: "a", service: nil, check: nil))
        for number in 0...2 * IndexContents.recentUpdateLimit {
            register("b", status: number % 2 == 0 ? "passing" : "critical")
            try world.service.read { _ = try index.update(from: $0, within: .unlimited) }
        }
        try expectSameAsScan(in: old, isLatest: false)
    }

    @Test("the index is built again if the history that it needs has been compacted")
    func compactedHistory() throws {
        register("a")
        try world.service.read { try expectSameAsScan(in: $0) }
        register("a", status: "critical")
        let changed = world.service.status.revision
        let key = [UInt8](repeating: 0x6B, count: 1 << 20)
        for number in UInt64(1)...18 {
            world.apply(.key(.put(key, value: [], flags: number, .none), fence: nil))
        }
        try #require(try world.service.read { try CatalogSpace.compactRevision(in: $0) } > changed)
        try world.service.read { try expectSameAsScan(in: $0) }
        #expect(index.buildCount == 2)
    }

    @Test("small responses stay on the event loop while a large catalog is written")
    func smallResponses() throws {
        for number in 0..<400 { register("n\(number)", at: "10.1.\(number / 200).\(number % 200)") }
        let paths = ["health/state/critical", "agent/members", "agent/metrics"]
        let labels = ["9", "9", "9", "10", "in-addr", "arpa"].flatMap {
            [UInt8($0.utf8.count)] + Array($0.utf8)
        }
        let query = [0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0] + labels + [0, 0, 12, 0, 1]
        #expect(try world.ask("GET", "/v1/" + paths[0]).body == "[]")
        let started = world.server.pool.counters.started
        #expect(started == 1)
        for number in 0..<3 {
            for path in paths {
                register("new\(number)", service: path)
                #expect(try world.ask("GET", "/v1/" + path).status == 200)
            }
            register("n\(number)", serviceAddress: number == 2 ? "10.9.9.9" : "", status: "critical")
            let response = try world.server.answer(toQuestion: query, on: world.loop, isWhole: true).wait()
            #expect(response?[7] == (number == 2 ? 1 : 0))
            let critical = try world.ask("GET", "/v1/" + paths[0]).body
            #expect(critical.ranges(of: "CheckID").count == number + 1)
        }
        // The server applies a burst of writes to the index by itself.
        for number in 0..<100 { register("n\(number)", service: "more") }
        world.pass(600)
        let metrics = try world.ask("GET", "/v1/agent/metrics?format=prometheus").body
        #expect(metrics.contains("\nconsul_state_nodes 404\n"))
        #expect(metrics.contains("\nconsul_state_service_instances 510\n"))
        let json = try world.ask("GET", "/v1/agent/metrics")
        #expect(json.headers["content-type"] == "application/json")
        #expect(
            json.body.contains(#/^\{"Timestamp":"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d \+0000 UTC","Gauges":\[\{/#))
        #expect(json.body.contains(#",{"Name":"consul.state.nodes","Value":404,"Labels":{}},"#))
        #expect(
            json.body.contains(#"{"Name":"consul.pool.refused.work","Count":0,"Sum":0,"Mean":0,"Labels":{}}"#)
        )
        let pretty = try world.ask("GET", "/v1/agent/metrics?pretty").body
        #expect(pretty.contains("\n    \"Points\": [],\n"))
        _ = try [json.body, pretty].map { try JSONReader.value(in: Array($0.utf8)) }
        #expect(world.server.pool.counters.started == started)
        #expect(index.buildCount == 1)
    }

    @Test("a change of most nodes at once replaces the index")
    func bulkChange() throws {
        try world.service.read { try expectSameAsScan(in: $0) }
        for number in 0..<300 { register("n\(number)", status: "critical") }
        try world.service.read { try expectSameAsScan(in: $0) }
        #expect(index.buildCount == 2)
    }
}
