import Testing

@testable import ConsulDialect

@Suite("Sessions over HTTP") struct SessionRequestTests {
    @Test("a TTL of zero and service checks are returned as they were given")
    func zeroTTLAndServiceChecks() throws {
        let world = try ConsulWorld()
        let service = #"{"Name":"web","Check":{"TTL":"1h","Status":"passing"}}"#
        #expect(try world.ask("PUT", "/v1/agent/service/register", service).status == 200)
        let id = try world.session(
            #"{"TTL":"0s","Behavior":"delete","NodeChecks":[],"ServiceChecks":[{"ID":"service:web"}]}"#)
        let listed = try world.ask("GET", "/v1/session/list").body
        #expect(
            listed.contains(
                #""Behavior":"delete","TTL":"0s","NodeChecks":[],"ServiceChecks":[{"ID":"service:web","Namespace":""}],"#
            ))
        world.pass(1000)
        #expect(try world.ask("GET", "/v1/session/node/DEFAULT").body == listed)
        #expect(try world.ask("PUT", "/v1/session/renew/\(id)").body == listed)
    }

    @Test("a check that is both the default and named in the legacy field is listed once")
    func legacyChecks() throws {
        let world = try ConsulWorld()
        let id = try world.session(#"{"Checks":["serfHealth"]}"#)
        #expect(
            try world.ask("GET", "/v1/session/info/\(id)").body.contains(#""NodeChecks":["serfHealth"],"#))
    }

    @Test("a session is told as it was asked for, in any letters")
    func told() throws {
        let world = try ConsulWorld()
        let id = try world.session(#"{"name":"lower","ttl":"24h","lockdelay":5,"Unknown":1}"#)
        let answer = try world.ask("GET", "/v1/session/info/\(id)")
        #expect(
            answer.body == """
                [{"ID":"\(id)","Name":"lower","Node":"default","LockDelay":5000000000,"Behavior":"release",\
                "TTL":"24h","NodeChecks":["serfHealth"],"ServiceChecks":null,"CreateIndex":\(answer.index),\
                "ModifyIndex":\(answer.index)}]
                """)
        #expect(try world.ask("GET", "/v1/session/list").body == answer.body)
        #expect(try world.ask("GET", "/v1/session/node/none").body == "[]")
        #expect(try world.ask("PUT", "/v1/session/renew/\(id)").body == answer.body)
        #expect(try world.ask("PUT", "/v1/session/destroy/\(id)").body == "true")
        #expect(try world.ask("PUT", "/v1/session/destroy/\(id)").body == "true")
        let gone = try world.ask("PUT", "/v1/session/renew/\(id)")
        #expect(gone.status == 404 && gone.body == "Session id '\(id)' not found")
    }

    @Test(
        "what no session can be is refused",
        arguments: [
            (#"{"TTL":"9s"}"#, 500, "Invalid Session TTL '9000000000', must be between [10s=24h0m0s]"),
            (#"{"TTL":"abc"}"#, 500, #"Session TTL 'abc' invalid: time: invalid duration "abc""#),
            (#"{"Behavior":"keep"}"#, 500, "Invalid Behavior setting 'keep'"),
            (#"{"Node":"none"}"#, 500, "apply failed: Missing node registration"),
            (#"{"Checks":["none"]}"#, 500, "apply failed: Missing check 'none' registration"),
            (#"{"LockDelay":"x"}"#, 400, #"Request decode failed: time: invalid duration "x""#),
            (#"{"Name":"#, 400, "Request decode failed: unexpected EOF"),
        ])
    func refused(body: String, status: Int, text: String) throws {
        let answer = try ConsulWorld().ask("PUT", "/v1/session/create", body)
        #expect(answer.status == status && answer.body == text)
    }

    @Test("who comes for a lock a moment before its delay is over gets it then")
    func nearlyOver() throws {
        let world = try ConsulWorld()
        let (first, second) = (
            try world.session(#"{"LockDelay":"15s"}"#), try world.session(#"{"LockDelay":"0s"}"#)
        )
        #expect(try world.ask("PUT", "/v1/kv/a?acquire=\(first)").body == "true")
        #expect(try world.ask("PUT", "/v1/session/destroy/\(first)").body == "true")
        #expect(try world.ask("PUT", "/v1/kv/a?acquire=\(second)").body == "false")
        world.pass(14_800)
        let client = try world.client()
        try client.ask("PUT", "/v1/kv/a?acquire=\(second)")
        #expect(try client.answer() == nil)
        world.pass(1_000)
        #expect(try client.answer()?.body == "true")
    }

    @Test("a delay of a millisecond turns nobody away")
    func hardlyAny() throws {
        let world = try ConsulWorld()
        let (first, second) = (try world.session(#"{"LockDelay":"0.001s"}"#), try world.session())
        #expect(try world.ask("PUT", "/v1/kv/a?acquire=\(first)").body == "true")
        #expect(try world.ask("PUT", "/v1/session/destroy/\(first)").body == "true")
        let client = try world.client()
        try client.ask("PUT", "/v1/kv/a?acquire=\(second)")
        world.pass(1_000)
        #expect(try client.answer()?.body == "true")
    }

    @Test(
        "a renewal is written before it is confirmed, and counts for twice the TTL",
        arguments: [2_100, 2_500, 2_950])
    func renewal(afterMilliseconds wait: Int) throws {
        let world = try ConsulWorld()
        let id = try world.session(#"{"TTL":"10s"}"#)
        world.pass(.init(wait))
        let slot = world.service.status.appliedSlot
        #expect(try world.ask("PUT", "/v1/session/renew/\(id)").status == 200)
        #expect(world.service.status.appliedSlot == slot + 1)
        world.pass(20_000)
        #expect(try world.ask("GET", "/v1/session/info/\(id)").body.contains(id))
        world.pass(1_500)
        #expect(try world.ask("PUT", "/v1/session/renew/\(id)").status == 404)
    }

    @Test("a session that is not renewed ends, and its key waits for as long as it has asked")
    func ends() throws {
        let world = try ConsulWorld()
        let id = try world.session(#"{"TTL":"10s","LockDelay":"5s"}"#)
        let other = try world.session()
        #expect(try world.ask("PUT", "/v1/kv/l?acquire=\(id)").body == "true")
        let index = try world.ask("GET", "/v1/kv/l").index
        let waiting = try world.client()
        try waiting.ask("GET", "/v1/kv/l?index=\(index)")
        world.pass(20_000)
        #expect(try waiting.answer() == nil)
        world.pass(1_450)
        #expect(try waiting.answer()?.body.contains("Session") == false)
        #expect(try world.ask("PUT", "/v1/kv/l?acquire=\(other)").body == "false")
        world.pass(5_200)
        #expect(try world.ask("PUT", "/v1/kv/l?acquire=\(other)").body == "true")
    }
}
