import DNS
import Testing

@testable import ConsulDialect

@Suite("What names mean") struct NameAnswerTests {
    @Test(
        "a name is read from its end, in any letters",
        arguments: [
            ("web.service.consul", .service("web", tag: nil)),
            ("v1.WEB.Service.dc1.CONSUL", .service("WEB", tag: "v1")),
            ("a.b.web.service.consul", .service("web", tag: "a.b")),
            ("_web._tcp.service.consul", .service("web", tag: nil)),
            ("_web._v1.consul", .service("web", tag: "v1")),
            ("_web._tcp.dc1.consul", .service("web", tag: nil)), ("_web._tcp.dc2.consul", .nothing),
            ("_web._tcp.service.dc1.consul", .service("web", tag: nil)),
            ("dc1.service.consul", .service("dc1", tag: nil)),
            ("web.service.dc2.consul", .nothing), ("alpha.node.dc1.consul", .node("alpha")),
            ("host.example.org.node.consul", .node("host.example.org")),
            ("0a000001.addr.consul", .address([10, 0, 0, 1])),
            ("0a.addr.consul", .brokenAddress), ("4.3.2.1.in-addr.arpa", .owner([1, 2, 3, 4])),
            ("consul", .nothing), ("service.consul", .nothing), ("example.com", .foreign), ("", .foreign),
        ] as [(String, NameMeaning)])
    func meaning(name: String, meaning: NameMeaning) {
        #expect(NameMeaning(DomainName(name), datacenter: "dc1") == meaning)
    }

    private func question(_ name: String, type: UInt8) -> [UInt8] {
        [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0]
            + name.split(separator: ".").flatMap { [UInt8($0.utf8.count)] + Array($0.utf8) } + [
                0, 0, type, 0, 1,
            ]
    }

    @Test("what has no room beside an answer is left out, and then the answer's end, also over a connection")
    func room() throws {
        let world = try ConsulWorld { $0.maxBodyBytes = 1 << 20 }
        let meta = String(repeating: "m", count: 70_000)
        func register(_ node: String, _ more: String) throws {
            let body =
                #"{"Node":"\#(node)","Address":"10.0.0.1",\#(more)"Service":{"Service":"web","Port":80}}"#
            #expect(try world.ask("PUT", "/v1/catalog/register", body).body == "true")
        }
        func answer(_ name: String, type: UInt8) throws -> [UInt8] {
            try #require(
                try world.server.answer(toQuestion: question(name, type: type), on: world.loop, isWhole: true)
                    .wait())
        }
        try register("big", #""NodeMeta":{"a":"\#(meta)"},"#)
        let address = try answer("big.node.consul", type: 1)
        #expect(address.count < 100 && address[7] == 1 && address[2] & 2 == 2)
        for number in 0..<300 {
            let pairs = (0..<20).map { "\"k\($0)\":\"\($0)\"" }.joined(separator: ",")
            try register("n\(number)", #""NodeMeta":{\#(pairs)},"#)
        }
        let places = try answer("web.service.consul", type: 33)
        #expect(places.count <= 65_535 && places[2] & 2 == 2)
    }

    @Test("a service with many instances follows the checks of its instances and of their nodes")
    func healthOfManyInstances() throws {
        let world = try ConsulWorld()
        func register(_ number: Int, _ status: String, serviceID: String = "web") throws {
            let body = """
                {"Node":"N\(number)","Address":"10.0.0.\(number)","Service":{"Service":"web","Port":80},\
                "Check":{"CheckID":"of-\(serviceID)","ServiceID":"\(serviceID)","Status":"\(status)"}}
                """
            #expect(try world.ask("PUT", "/v1/catalog/register", body).body == "true")
        }
        func records() throws -> UInt8? {
            try world.server.answer(
                toQuestion: question("web.service.consul", type: 33), on: world.loop, isWhole: true
            ).wait()?[7]
        }
        for number in 1...40 { try register(number, "passing") }
        #expect(try records() == 40)
        try register(3, "critical")
        try register(17, "critical", serviceID: "")
        try register(40, "warning")
        #expect(try records() == 38)
        try register(3, "passing")
        #expect(try records() == 39)
    }

    @Test("instances that are not well are not found, and a warning changes the weight")
    func health() throws {
        let world = try ConsulWorld()
        for (node, status) in [("a", "passing"), ("b", "warning"), ("c", "critical")] {
            let answer = try world.ask(
                "PUT", "/v1/catalog/register",
                """
                {"Node":"\(node)","Address":"10.0.0.1","Service":{"Service":"web","Port":80,"Weights":{"Passing":7,"Warning":3}},\
                "Check":{"CheckID":"x","ServiceID":"web","Status":"\(status)"}}
                """)
            #expect(answer.body == "true")
        }
        let packet: [UInt8] =
            [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0] + [3] + Array("web".utf8) + [7] + Array("service".utf8) + [6]
            + Array("consul".utf8) + [0, 0, 33, 0, 1]
        let answer = try #require(
            try world.server.answer(toQuestion: packet, on: world.loop, isWhole: false)
                .wait())
        #expect(answer[7] == 2, "two of three")
        // Behind the name, type, class, time and length come priority and weight.
        let first = packet.count + 12
        #expect([3, 7].contains(answer[first + 3]))
    }
}
