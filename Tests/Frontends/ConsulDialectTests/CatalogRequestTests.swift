import Testing

@testable import ConsulDialect

@Suite("The catalog over HTTP") struct CatalogRequestTests {
    private let database = #"""
        {"Node":"far","Address":"10.1.1.1","NodeMeta":{"rack":"1"},
         "Service":{"Service":"db","Tags":["v1"],"Port":5432},
         "Check":{"CheckID":"up","Status":"passing","ServiceID":"db"}}
        """#

    @Test(
        "what is registered is found by its node, its name, its tags and a filter, and is gone when its node is"
    )
    func registered() throws {
        let world = try ConsulWorld()
        #expect(try world.ask("PUT", "/v1/catalog/register", database).body == "true")
        for query in [
            "", "?tag=V1", "?node-meta=rack:1",
            "?filter=ServicePort==5432%20and%20%22v1%22%20in%20ServiceTags",
        ] {
            let answer = try world.ask("GET", "/v1/catalog/service/db\(query)")
            #expect(answer.body.contains(#""ServiceID":"db""#), "\(query)")
            #expect(answer.headers["x-consul-effective-consistency"] == "leader")
        }
        for query in ["?tag=v2", "?tag=", "?node-meta=rack:2", "?filter=Node==near"] {
            #expect(try world.ask("GET", "/v1/catalog/service/db\(query)").body == "[]", "\(query)")
        }
        #expect(try world.ask("GET", "/v1/catalog/services").body == #"{"consul":[],"db":["v1"]}"#)
        #expect(try world.ask("PUT", "/v1/catalog/deregister", #"{"Node":"far"}"#).body == "true")
        #expect(try world.ask("GET", "/v1/catalog/service/db").body == "[]")
        #expect(try world.ask("GET", "/v1/catalog/node/far").body == "null")
    }

    @Test("a service's socket path is returned, and a filter can select it")
    func socketPath() throws {
        let world = try ConsulWorld()
        for service in [#"{"Service":"db","ID":"a","SocketPath":"sock"}"#, #"{"Service":"db","ID":"b"}"#] {
            _ = try world.ask(
                "PUT", "/v1/catalog/register", #"{"Node":"n","Address":"10.1.1.1","Service":\#(service)}"#)
        }
        for path in [
            "catalog/service/db?filter=ServiceSocketPath==sock",
            "health/service/db?filter=Service.SocketPath==sock",
            "catalog/node/n?filter=SocketPath==sock",
        ] {
            let body = try world.ask("GET", "/v1/\(path)").body
            #expect(body.contains(#"SocketPath":"sock""#) && !body.contains(#"ID":"b""#), "\(path)")
        }
    }

    @Test("whoever waits for a service hears of its checks and of its end, and of no other service")
    func waited() throws {
        let world = try ConsulWorld()
        _ = try world.ask("PUT", "/v1/catalog/register", database)
        var index = try world.ask("GET", "/v1/health/service/db?passing").index
        let waiting = try world.client()
        for change in [
            #"{"Node":"far","SkipNodeUpdate":true,"Check":{"CheckID":"up","Status":"critical","ServiceID":"db"}}"#,
            "",
        ] {
            try waiting.ask("GET", "/v1/health/service/db?passing&index=\(index)")
            _ = try world.ask("PUT", "/v1/catalog/register", database)
            _ = try world.ask(
                "PUT", "/v1/catalog/register",
                #"{"Node":"n\#(index)","Address":"10.0.0.1","Service":{"Service":"other"}}"#)
            #expect(try change.isEmpty || waiting.answer() == nil)
            if change.isEmpty {
                _ = try world.ask("PUT", "/v1/catalog/deregister", #"{"Node":"far","ServiceID":"db"}"#)
            } else {
                _ = try world.ask("PUT", "/v1/catalog/register", change)
            }
            let answer = try #require(try waiting.answer())
            #expect(answer.index > index)
            index = answer.index
        }
    }

    @Test("a session ends with the check that it depends on, and with its node")
    func sessions() throws {
        let world = try ConsulWorld()
        _ = try world.ask("PUT", "/v1/catalog/register", database)
        for change in [
            ("register", #"{"Node":"far","SkipNodeUpdate":true,"Check":{"CheckID":"up","ServiceID":"db"}}"#),
            ("deregister", #"{"Node":"far"}"#),
        ] {
            let id = try world.session(#"{"Node":"far","NodeChecks":["up"],"LockDelay":"0s"}"#)
            #expect(try world.ask("GET", "/v1/session/info/\(id)").body != "[]")
            _ = try world.ask("PUT", "/v1/catalog/\(change.0)", change.1)
            #expect(try world.ask("GET", "/v1/session/info/\(id)").body == "[]")
            _ = try world.ask("PUT", "/v1/catalog/register", database)
        }
        let refused = try world.ask("PUT", "/v1/session/create", #"{"Node":"far","NodeChecks":["none"]}"#)
        #expect(refused.body == "apply failed: Missing check 'none' registration")
    }

    @Test("a sidecar is registered beside its service, keeps its port and goes with it")
    func sidecars() throws {
        let world = try ConsulWorld()
        func sidecar(_ id: String) throws -> JSONValue? {
            try JSONReader.value(in: Array(world.ask("GET", "/v1/agent/services").body.utf8))[
                id + "-sidecar-proxy"]
        }
        for (id, own) in [("a", "{}"), ("b", #"{"Tags":["own"],"Checks":null}"#), ("a", "{}")] {
            let body = #"{"id":"\#(id)","name":"web","tags":["t"],"connect":{"sidecar_service":\#(own)}}"#
            #expect(try world.ask("PUT", "/v1/agent/service/register", body).status == 200)
        }
        let (a, b) = (try #require(try sidecar("a")), try #require(try sidecar("b")))
        #expect(a["Port"] == .number(21000) && b["Port"] == .number(21001))
        #expect(a["Tags"] == .texts(["t"]) && b["Tags"] == .texts(["own"]))
        #expect(a["Kind"] == .text("connect-proxy") && a["Proxy"]?["DestinationServiceName"] == .text("web"))
        #expect(try world.ask("GET", "/v1/health/service/web-sidecar-proxy?passing").body == "[]")
        #expect(try world.ask("PUT", "/v1/agent/service/deregister/a").status == 200)
        #expect(try sidecar("a") == nil && sidecar("b") == b)
    }

    @Test("an interval of less than a millisecond is one", arguments: ["10", #""10us""#])
    func shortInterval(interval: String) throws {
        let body = #"{"name":"c","tcp":"127.0.0.1:1","interval":\#(interval)}"#
        #expect(try ConsulWorld().ask("PUT", "/v1/agent/check/register", body).status == 200)
    }

    @Test("a service of the agent is well for as long as its client says so in time")
    func agent() throws {
        let world = try ConsulWorld()
        let registered = try world.ask(
            "PUT", "/v1/agent/service/register", #"{"name":"web","port":80,"check":{"ttl":"30s"}}"#)
        #expect(registered.status == 200 && registered.body.isEmpty)
        #expect(try world.ask("GET", "/v1/health/service/web?passing").body == "[]")
        #expect(try world.ask("PUT", "/v1/agent/check/pass/service:web?note=fine").status == 200)
        #expect(try world.ask("GET", "/v1/health/service/web?passing").body.contains(#""Output":"fine""#))
        for _ in 0..<3 {
            world.pass(20_000)
            #expect(try world.ask("PUT", "/v1/agent/check/pass/service:web?note=fine").status == 200)
            #expect(try world.ask("GET", "/v1/health/service/web?passing").body != "[]")
        }
        world.pass(33_000)
        #expect(try world.ask("GET", "/v1/health/service/web?passing").body == "[]")
        #expect(try world.ask("GET", "/v1/agent/checks").body.contains("TTL expired"))
        #expect(try world.ask("PUT", "/v1/agent/service/deregister/web").status == 200)
        #expect(try world.ask("GET", "/v1/agent/checks").body == "{}")
    }

    @Test("who waits for a node that has gone is told once, and a word that is no status is not repeated")
    func goneNode() throws {
        let world = try ConsulWorld()
        let body = #"{"Node":"x","Address":"10.0.0.9"}"#
        #expect(try world.ask("PUT", "/v1/catalog/register", body).body == "true")
        #expect(try world.ask("PUT", "/v1/catalog/deregister", body).body == "true")
        let gone = try world.ask("GET", "/v1/catalog/node/x?index=1&wait=5m")
        #expect(gone.body == "null" && gone.index > 1)
        let client = try world.client()
        try client.ask("GET", "/v1/catalog/node/x?index=\(gone.index)&wait=5m")
        #expect(try client.answer() == nil)
        let odd =
            #"{"Node":"default","SkipNodeUpdate":true,"Service":{"Service":"web"},"#
            + #""Check":{"CheckID":"c","ServiceID":"web","Status":"x\r\nSet-Cookie: a=b"}}"#
        #expect(try world.ask("PUT", "/v1/catalog/register", odd).body == "true")
        let health = try world.ask("GET", "/v1/agent/health/service/name/web")
        #expect(health.status == 503 && health.headers["set-cookie"] == nil)
    }

    @Test(
        "a check's times may be any numbers",
        arguments: ["-5000000000", "18446744073709548000000000", "1e300"])
    func times(number: String) throws {
        let world = try ConsulWorld()
        let body = #"{"Name":"x","TTL":\#(number),"DeregisterCriticalServiceAfter":\#(number)}"#
        let status = try world.ask("PUT", "/v1/agent/check/register", body).status
        #expect(status == (number.hasPrefix("-") ? 400 : 200))
        world.pass(5_000)
        #expect(try world.ask("GET", "/v1/agent/checks").status == 200)
    }

    @Test("a cluster to which no client of this family has come has no revision of theirs")
    func untouched() throws {
        let world = try ConsulWorld()
        world.pass(5_000)
        #expect(world.service.status.revision == 1)
        _ = try world.ask("GET", "/v1/catalog/nodes")
        #expect(world.service.status.revision > 1)
    }
}
