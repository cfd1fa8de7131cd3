import Coordination
import Member
import Testing

@testable import ConsulDialect

@Suite("Filters on checks use the index") struct CheckSignatureTests {
    private let world: ConsulWorld

    init() throws {
        world = try ConsulWorld()
        // The first request registers the member's own node.
        _ = try world.ask("GET", "/v1/status/leader")
    }

    private func register(
        _ node: String, id: String = "web", name: String = "web", tags: [String] = [],
        status: String = "passing", output: String? = nil
    ) {
        var registration = CatalogRegistration(CatalogNode(name: node, address: "10.0.0.1"))
        var service = CatalogService(id: id, name: name)
        service.tags = tags
        var check = CatalogCheck(id: "service:\(id)")
        (check.serviceID, check.status, check.name) = (id, status, "Service '\(id)' check")
        check.output = output ?? "HTTP GET http://\(node).example:8080/health: 200 OK Output: {\"up\":true}"
        (check.notes, check.type) = ("owned by \(name)", status == "warning" ? "ttl" : "http")
        (registration.service, registration.checks) = (service, [check])
        world.apply(.register(registration))
    }

    /// The checks that the filter selects, and the number of checks that were read to find them.
    private func select(
        _ text: String, status: String = "any", in view: any OrderedReader, usingIndex: Bool = true
    ) throws -> (selected: [String], read: Int) {
        let filter = try Filter(text, of: FilterSchema.check)
        let seen = try SeenCatalog(view, for: nil, world.server.access, within: .unlimited)
        var (selected, read) = ([String](), 0)
        try world.server.index.visitChecks(
            withStatus: status, narrowedBy: usingIndex ? filter : nil, in: seen
        ) {
            node, check, service in
            read += 1
            let element = JSONValue.check(try check.decoded(), on: node.name.text, of: try service?.decoded())
            if filter.takes(element) { selected.append("\(node.name.text) \(check.id.text)") }
        }
        return (selected, read)
    }

    @Test(
        "after any writes, any filter selects what it selects in a scan, also in older views",
        arguments: 1...3)
    func equalsScan(seed: UInt64) throws {
        var state = seed
        func pick<Element>(_ elements: Element...) -> Element {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return elements[Int(state >> 33) % elements.count]
        }
        func word() -> String {
            pick(
                "timeout", "TimeOut", "refused", "disk", "di\u{17F}\u{212A}", "Ошибка", "ошибка", "café",
                "ok", "",
                "web", "Db1", "warning", "passing", "ttl", "service:db", "n3")
        }
        func piece() -> String {
            pick(
                word(), word(), "(\(word())|\(word()))", "(?:\(word()))?", "(\(word()))+", "(\(word())){0,2}",
                ".*",
                " ", "^", "$", #"\b"#, "[tT]ime", "[^x]", "(?i:\(word()))", #"\w+"#, "d[a-z]s")
        }
        func filter(_ depth: Int) -> String {
            let field = pick(
                "Output", "Output", "Output", "Node", "CheckID", "Name", "Status", "Notes", "Type",
                "ServiceID",
                "ServiceName", "Interval")
            switch depth == 0 ? pick(0, 1, 2, 2, 3) : pick(0, 1, 2, 3, 4, 5, 6) {
            case 0: return "\(field) \(pick("==", "==", "!=")) `\(word())`"
            case 1: return "\(field) \(pick("contains", "contains", "not contains")) `\(word())`"
            case 2:
                let pattern =
                    pick("", "(?i)") + piece() + pick("", piece(), "|" + piece()) + pick("", piece())
                return "\(field) \(pick("matches", "matches", "not matches")) `\(pattern)`"
            case 3: return pick("`\(word())` in ServiceTags", "Status != passing", "\(field) is empty")
            case 4: return "not (\(filter(depth - 1)))"
            default: return "(\(filter(depth - 1))) \(pick("and", "or")) (\(filter(depth - 1)))"
            }
        }
        // With many nodes that no filter selects, the index always has something to leave out.
        for number in 0..<70 { register("idle\(number)", id: "x", name: "x", output: "-") }
        var views: [any OrderedView] = []
        var narrowed = 0
        for _ in 0..<120 {
            let (node, id) = (pick("n1", "n2", "n3", "Disk", "ошибка"), pick("web", "db"))
            switch pick(0, 0, 0, 1, 2) {
            case 0:
                register(
                    node, id: id, name: pick("web", "Db1", "café"), tags: [word()],
                    status: pick("passing", "warning", "critical"), output: word() + pick("", " ") + word())
            case 1: world.apply(.deregister(node: node, service: pick(id, nil), check: nil))
            default:
                var registration = CatalogRegistration(CatalogNode(name: node, address: "10.0.0.1"))
                registration.service = CatalogService(id: id, name: pick("refused", "disk"))
                world.apply(.register(registration))
            }
            views.append(try world.service.openView())
            for _ in 0..<6 {
                let (text, status) = (filter(2), pick("any", "any", "passing", "critical"))
                let view = views[max(0, views.count - pick(1, 1, 2, 9))]
                let scan = try select(text, status: status, in: view, usingIndex: false)
                let indexed = try select(text, status: status, in: view)
                #expect(indexed.selected == scan.selected, "\(text)")
                if indexed.read < scan.read, !scan.selected.isEmpty { narrowed += 1 }
            }
        }
        for view in views { view.close() }
        #expect(narrowed > 20)
    }

    @Test("a selective filter reads about as many checks as it selects")
    func readsFewChecks() throws {
        for number in 0..<400 {
            register("n\(number)", name: "s\(number % 100)", tags: ["zone-\(number % 200)"])
        }
        register("n7", status: "critical", output: "dial tcp 10.0.0.1:8080: connect: Connection refused")
        let expected = [
            "Output matches `(?i)timeout|refused`": 1, "Output matches `^dial .*(reset|refused)$`": 1,
            "Output contains `n123.example`": 1, "Output contains nowhere": 0, "Status != passing": 1,
            "not (Status == passing)": 1, "ServiceName == s42": 4, "`zone-3` in ServiceTags": 2,
            "Node == n5 or Node == n6": 2, "Interval is empty and ServiceName == s42": 4,
        ]
        for (text, count) in expected {
            let found = try world.service.read { try select(text, in: $0) }
            #expect(found.selected.count == count, "\(text)")
            #expect(found.read <= count + 3, "\(text)")
        }
    }

    @Test("a signature folds every character that RE2 folds to ASCII")
    func caseFolding() throws {
        for scalar in (0x80...0x2FFF as ClosedRange<UInt32>).compactMap(Unicode.Scalar.init)
        where scalar.properties.isCased {
            let text = "ab\(scalar)cd"
            var trigrams: Set<UInt32> = []
            Array(text.utf8).withUnsafeBufferPointer {
                CheckSignature.visitTrigrams(of: $0) { trigrams.insert($0) }
            }
            for pattern in [text, "(?i)" + text] {
                let literals = try Pattern(pattern).literals
                for literal in literals.required + literals.alternatives {
                    literal.withUnsafeBufferPointer {
                        CheckSignature.visitTrigrams(of: $0) { trigram in
                            #expect(trigram & 0x80_8080 != 0 || trigrams.contains(trigram), "\(pattern)")
                        }
                    }
                }
            }
        }
    }

    @Test("a pattern yields the literals that every match has")
    func literals() throws {
        func literals(_ pattern: String) throws -> [[String]] {
            let found = try Pattern(pattern).literals
            return [found.required, found.alternatives].map {
                $0.map { String(decoding: $0, as: UTF8.self) }.sorted()
            }
        }
        #expect(try literals("(?i)Timeout|refused") == [[], ["refused", "timeout"]])
        #expect(try literals("dial.*(reset|closed)") == [["dial"], ["closed", "reset"]])
        #expect(try literals("error(: disk)?") == [["error"], []])
        #expect(try literals(#"error|\d+"#) == [[], []])
        #expect(try literals("") == [[], []])
    }

    @Test("a new spelling of a node's name raises the index", arguments: ["", "?filter=Node==web1"])
    func renamedNode(query: String) throws {
        register("web1")
        let first = try world.ask("GET", "/v1/health/state/any" + query)
        world.apply(.register(CatalogRegistration(CatalogNode(name: "WEB1", address: "10.0.0.1"))))
        let second = try world.ask("GET", "/v1/health/state/any" + query)
        #expect(second.body != first.body)
        #expect(second.index > first.index)
    }

    @Test("a blocking query ends when a service's change takes its check out of the selection")
    func blockingQuery() throws {
        for number in 0..<10 { register("n\(number)", tags: [number == 3 ? "canary" : "stable"]) }
        let path = "/v1/health/state/any?filter=canary+in+ServiceTags"
        let first = try world.ask("GET", path)
        #expect(first.body.contains(#""Node":"n3""#))
        let client = try world.client()
        try client.ask("GET", path + "&index=\(first.index)")
        #expect(try client.answer() == nil)
        register("n3", tags: ["stable"])
        let second = try #require(try client.answer())
        #expect(second.body == "[]")
        #expect(second.index > first.index)
    }
}
