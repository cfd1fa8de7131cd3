import Coordination
import Testing

@testable import ConsulDialect

@Suite("What operators and proxies ask for") struct OperatorRequestTests {
    private let world: ConsulWorld
    init() throws { world = try ConsulWorld() }

    @Test("a snapshot brings everything back, and what is none is refused")
    func snapshots() throws {
        #expect(try world.ask("PUT", "/v1/kv/a", "1").status == 200)
        let rows = try world.service.read { try CatalogReader($0).snapshot() }
        let archive = SnapshotArchive.encoded(rows, index: 7)
        #expect(try SnapshotArchive.contents(of: archive).rows == rows)
        var broken = archive
        broken[broken.count / 2] ^= 1
        #expect(throws: SnapshotArchive.Fault.self) { try SnapshotArchive.contents(of: broken).rows }
        #expect(throws: SnapshotArchive.Fault.self) { try SnapshotArchive.contents(of: []).rows }
        let refused = try world.ask("PUT", "/v1/snapshot", "x")
        #expect(refused.status == 500 && refused.body.hasPrefix("failed to decompress snapshot"))
    }

    @Test("what is near stands first")
    func distances() throws {
        for (number, node) in ["a", "b", "c"].enumerated() {
            let body = #"{"Node":"\#(node)","Address":"10.0.0.1","Service":{"Service":"web"}}"#
            #expect(try world.ask("PUT", "/v1/catalog/register", body).status == 200)
            let place = [5, 1, 2][number]
            let coordinate = #"{"Vec":[\#(place),0,0,0,0,0,0,0],"Error":1,"Adjustment":0,"Height":0}"#
            #expect(
                try world.ask("PUT", "/v1/coordinate/update", #"{"Node":"\#(node)","Coord":\#(coordinate)}"#)
                    .body
                    == "true")
        }
        func order(_ path: String) throws -> [JSONValue?] {
            guard
                case .list(let elements) = try JSONReader.value(
                    in: Array(try world.ask("GET", path).body.utf8))
            else { return [] }
            return elements.map { $0["Node"]?["Node"] ?? $0["Node"] }
        }
        #expect(try order("/v1/health/service/web?near=c") == [.text("c"), .text("b"), .text("a")])
        #expect(try order("/v1/catalog/service/web?near=a") == [.text("a"), .text("c"), .text("b")])
        #expect(try order("/v1/catalog/nodes?near=b").prefix(3) == [.text("b"), .text("c"), .text("a")])
    }

    @Test("the most exact intention counts")
    func intentions() throws {
        func put(_ source: String, _ destination: String, _ action: String) throws {
            let path = "/v1/connect/intentions/exact?source=\(source)&destination=\(destination)"
            #expect(try world.ask("PUT", path, #"{"Action":"\#(action)"}"#).body == "true")
        }
        func isAllowed(_ source: String) throws -> String {
            try world.ask("GET", "/v1/connect/intentions/check?source=\(source)&destination=db").body
        }
        #expect(try isAllowed("web") == #"{"Allowed":true}"#)
        try put("*", "db", "deny")
        try put("web", "db", "allow")
        #expect(try isAllowed("web") == #"{"Allowed":true}"#)
        #expect(try isAllowed("cron") == #"{"Allowed":false}"#)
    }

    @Test("a transaction makes a node, its service and its check together")
    func transactions() throws {
        let operations = """
            [{"Node":{"Verb":"set","Node":{"Node":"m","Address":"10.0.0.1"}}},
             {"Service":{"Verb":"set","Node":"m","Service":{"ID":"w","Service":"web"}}},
             {"Check":{"Verb":"set","Check":{"Node":"m","CheckID":"c","ServiceID":"w","Status":"passing"}}}]
            """
        #expect(try world.ask("PUT", "/v1/txn", operations).status == 200)
        #expect(try world.ask("GET", "/v1/health/service/web?passing").body.contains(#""CheckID":"c""#))
        let failed = try world.ask(
            "PUT", "/v1/txn",
            #"[{"KV":{"Verb":"set","Key":"k"}},{"Node":{"Verb":"get","Node":{"Node":"none"}}}]"#)
        #expect(failed.status == 409 && failed.body.contains(#"node \"none\" doesn't exist"#))
        #expect(try world.ask("GET", "/v1/kv/k").status == 404)
    }
}
