import Coordination
import Member
import Testing

@testable import ConsulDialect

@Suite("Responses that are written from stored rows") struct RowFormTests {
    private let world: ConsulWorld
    private let odd = "a\"\\<&>\n\t\u{1}\u{7F}é\u{2028}😀[{,:}]"

    init() throws {
        world = try ConsulWorld()
        _ = try world.ask("GET", "/v1/status/leader")
        // The last node has too many checks to be read in one pass.
        for (name, count) in [("Plain", 1), (odd, 4), ("large", 3 * IndexContents.smallNodeRows)] {
            for number in 0..<count { register(number, on: name) }
        }
    }

    private func register(_ number: Int, on name: String) {
        var node = CatalogNode(name: name, address: "10.0.0.1")
        var service = CatalogService(id: "Web-\(number)", name: ["web", "WEB", "db"][number % 3])
        var check = CatalogCheck(id: "check-\(number)")
        (check.serviceID, check.status) = ("web-\(number)", number % 5 == 4 ? "critical" : "passing")
        if name == odd { (node.meta, node.taggedAddresses) = ([CatalogPair(odd, odd)], []) }
        if number % 2 == 1 {
            (service.tags, service.meta, service.port) = (
                [odd, "t\(number % 7)"], [CatalogPair("a", odd)], -1
            )
            service.taggedAddresses = [.init(name: "lan", address: "::1", port: 80)]
            (check.output, check.definition) = (odd, #"{"HTTP": "<x>", "Header": {"a": []}}"#)
        }
        if number == 3 { service.mesh = #"{"Kind":"connect-proxy","Proxy":{"DestinationServiceName":"db"}}"# }
        var registration = CatalogRegistration(node)
        var nodeCheck = CatalogCheck(id: "zone")
        nodeCheck.status = "warning"
        (registration.service, registration.checks) = (service, [check, nodeCheck])
        world.apply(.register(registration))
    }

    private func expect(_ path: String, _ form: (SeenCatalog) throws -> JSONValue) throws {
        let value = try world.service.read {
            try form(try SeenCatalog($0, for: nil, world.server.access, within: .unlimited))
        }
        #expect(try Array(world.ask("GET", "/v1/\(path)").body.utf8) == value.encoded(), "\(path)")
        #expect(try Array(world.ask("GET", "/v1/\(path)?pretty").body.utf8) == value.encoded(isPretty: true))
    }

    @Test("they equal the forms of the decoded records")
    func forms() throws {
        try expect("catalog/nodes") { .list(try $0.nodes().map { .node($0, in: "dc1") }) }
        try expect("catalog/service/web") {
            .list(try $0.offers(of: "web").map { .offer($0.node, $0.service, in: "dc1") })
        }
        try expect("health/state/any") { seen in
            var checks: [JSONValue] = []
            for node in try seen.nodes() {
                checks += try seen.checks(of: node.name).map {
                    .check($0.check, on: node.name, of: $0.service)
                }
            }
            return .list(checks)
        }
        try expect("health/service/web") { seen in
            .list(
                try seen.instances(of: "web").map { instance in
                    let checks: [JSONValue] = instance.checks.map {
                        .check($0, on: instance.node.name, of: $0.serviceID.isEmpty ? nil : instance.service)
                    }
                    return .object([
                        "Node": .node(instance.node, in: "dc1"), "Service": .service(instance.service),
                        "Checks": .list(checks),
                    ])
                })
        }
    }

    @Test("the index lists services and tags as a scan does")
    func services() throws {
        for node in ["Plain", "large", ""] {
            // A filter makes the server read every instance.
            let scanned = try world.ask("GET", "/v1/catalog/services?filter=Node!=none").body
            #expect(try world.ask("GET", "/v1/catalog/services").body == scanned)
            register(5, on: "A")
            _ = try world.ask("PUT", "/v1/catalog/deregister", #"{"Node":"\#(node)"}"#)
        }
    }

    @Test("text is escaped as Go escapes it, and indenting leaves it alone")
    func escapes() {
        let escaped = #""a\"\\\u003c\u0026\u003e\n\t\u0001\#u{7F}é\u2028😀[{,:}]""#
        let value = JSONValue.object(["a": .list([.text(odd), .list([]), .object([:])])])
        #expect(String(decoding: value.encoded(), as: UTF8.self) == "{\"a\":[\(escaped),[],{}]}")
        #expect(
            String(decoding: value.encoded(indent: " "), as: UTF8.self)
                == "{\n \"a\": [\n  \(escaped),\n  [],\n  {}\n ]\n}")
    }
}
