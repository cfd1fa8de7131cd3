import Testing

@testable import ConsulDialect

@Suite("Indexes of catalog queries") struct BlockingIndexTests {
    private static let paths = [
        "catalog/nodes", "catalog/nodes?node-meta=rack:1", "catalog/services",
        "catalog/services?node-meta=rack:1",
        "catalog/services?filter=NodeMeta.rack==1", "catalog/service/web",
        "catalog/service/web?node-meta=rack:1",
        "catalog/service/web?tag=t1", "catalog/node/n0", "catalog/node-services/n0", "health/node/n0",
        "health/service/web", "health/service/web?passing", "health/service/web?node-meta=rack:1",
        "health/checks/web", "health/checks/web?node-meta=rack:1", "health/state/any", "health/state/passing",
        "health/state/any?node-meta=rack:1", "internal/ui/services", "internal/ui/nodes",
        "internal/ui/node/n0",
    ].map { "/v1/" + $0 + ($0.contains("?") ? "&" : "?") }

    /// Changes a node, a service or a check, and nothing else.
    private func change(_ draw: (Int) -> Int) -> (path: String, body: String) {
        let node = #""Node":"n\#(draw(2))""#
        let known = node + #","Address":"10.0.0.1","SkipNodeUpdate":true"#
        switch draw(8) {
        case 0, 1:
            return (
                "register", #"{\#(node),"Address":"10.0.0.\#(draw(2))","NodeMeta":{"rack":"\#(draw(2))"}}"#
            )
        case 2, 3, 4:
            let name = ["web", "web", "db"][draw(3)]
            return (
                "register", #"{\#(known),"Service":{"ID":"s","Service":"\#(name)","Tags":["t\#(draw(2))"]}}"#
            )
        case 5, 6:
            let (status, service) = (["passing", "critical"][draw(2)], ["", "s"][draw(2)])
            let check = #"{"CheckID":"c\#(service)","ServiceID":"\#(service)","Status":"\#(status)"}"#
            return ("register", #"{\#(known),"Check":\#(check)}"#)
        default:
            return (
                "deregister", "{" + node + ["", #","ServiceID":"s""#, #","CheckID":"cs""#][draw(3)] + "}"
            )
        }
    }

    @Test("a blocking query ends whenever its response changes", arguments: UInt64(1)...2)
    func wakes(seed: UInt64) throws {
        let world = try ConsulWorld()
        var state = seed
        func draw(_ count: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % count
        }
        var changes = 0
        for _ in 0..<60 {
            let before = try Self.paths.map { try world.ask("GET", $0) }
            let waiting = try zip(Self.paths, before).map { path, answer in
                let client = try world.client()
                try client.ask("GET", path + "index=\(answer.index)")
                return client
            }
            let (verb, body) = change(draw)
            _ = try world.ask("PUT", "/v1/catalog/" + verb, body)
            for (place, path) in Self.paths.enumerated() {
                let (now, woken) = (try world.ask("GET", path), try waiting[place].answer())
                waiting[place].channel.close(promise: nil)
                guard now.body != before[place].body else { continue }
                changes += 1
                #expect(now.index > before[place].index, "\(path) after \(body)")
                #expect(woken?.body == now.body, "\(path) after \(body)")
            }
        }
        #expect(changes > 200)
    }
}
