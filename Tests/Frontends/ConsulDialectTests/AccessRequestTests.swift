import Testing

@testable import ConsulDialect

@Suite("Access lists") struct AccessRequestTests {
    private let world: ConsulWorld

    init() throws {
        world = try ConsulWorld { settings in
            settings.access.isOn = true
            settings.access.allowsByDefault = false
            settings.access.managementToken = "root"
        }
    }

    private func token(_ rules: String) throws -> String {
        let rules = rules.replacing("\"", with: "\\\"")
        let name = "p\(UInt32.random(in: 0 ... .max))"
        #expect(try ask("PUT", "/v1/acl/policy", #"{"Name":"\#(name)","Rules":"\#(rules)"}"#).status == 200)
        let made = try ask("PUT", "/v1/acl/token", #"{"Policies":[{"Name":"\#(name)"}]}"#)
        guard case .text(let secret)? = try JSONReader.value(in: Array(made.body.utf8))["SecretID"] else {
            throw ConsulWorld.NoAnswer(request: made.body)
        }
        return secret
    }

    private func ask(
        _ method: String, _ path: String, _ body: String = "", as secret: String = "root"
    ) throws -> ConsulWorld.Answer {
        try world.ask(method, path + (path.contains("?") ? "&" : "?") + "token=" + secret, body)
    }

    @Test(
        "a role or a way to log in that is not there is not found",
        arguments: ["role/name/x", "auth-method/x"])
    func missing(path: String) throws {
        #expect(try ask("GET", "/v1/acl/" + path).status == 404)
    }

    @Test("the legacy ACL API says that it is not supported", arguments: ["create", "list", "info/x"])
    func legacy(path: String) throws {
        let answer = try ask("PUT", "/v1/acl/" + path)
        #expect(answer.status == 410 && answer.body.contains("legacy ACL system"))
    }

    @Test("a proxy needs the right to itself and to what it stands for, or nothing is registered")
    func proxies() throws {
        let web = try token(#"service "web" { policy = "write" } node_prefix "" { policy = "write" }"#)
        let proxy = #"{"Service":"web","Kind":"connect-proxy","Proxy":{"DestinationServiceName":"db"}}"#
        for (path, body) in [
            ("agent/service/register", #"{"Name":"web","Connect":{"SidecarService":{}}}"#),
            ("agent/service/register", proxy),
            ("catalog/register", #"{"Node":"far","Address":"10.0.0.1","Service":\#(proxy)}"#),
            ("txn", #"[{"Service":{"Verb":"set","Node":"default","Service":\#(proxy)}}]"#),
        ] { #expect(try ask("PUT", "/v1/" + path, body, as: web).body.contains("Permission denied")) }
        #expect(try ask("GET", "/v1/catalog/service/web").body == "[]")
    }

    @Test("a token opens what its rules say, for as long as it is there")
    func opens() throws {
        let reader = try token(#"key_prefix "a/" { policy = "read" } key "a/secret" { policy = "deny" }"#)
        for key in ["a/1", "a/secret", "b"] { #expect(try ask("PUT", "/v1/kv/\(key)", "x").body == "true") }
        #expect(try ask("GET", "/v1/kv/a/1?raw", as: reader).body == "x")
        #expect(try ask("GET", "/v1/kv/a/secret", as: reader).status == 403)
        #expect(try ask("PUT", "/v1/kv/a/1", "y", as: reader).body == "Permission denied")
        #expect(
            try ask("PUT", "/v1/kv/a/1?explain", "y", as: reader).body.hasSuffix(
                #"lacks permission 'key:write' on "a/1""#))
        #expect(try ask("GET", "/v1/kv/?keys", as: reader).body == #"["a/1"]"#)
        #expect(try world.ask("GET", "/v1/kv/a/1").status == 403)
        #expect(try ask("GET", "/v1/kv/a/1", as: "nobody").body == "ACL not found")
        let own = try JSONReader.value(in: Array(try ask("GET", "/v1/acl/token/self", as: reader).body.utf8))
        guard case .text(let accessor)? = own["AccessorID"] else {
            Issue.record("\(own)")
            return
        }
        #expect(try ask("DELETE", "/v1/acl/token/\(accessor)").body == "true")
        #expect(try ask("GET", "/v1/kv/a/1", as: reader).body == "ACL not found")
    }

    @Test("a read that waits is judged anew when it goes on")
    func waits() throws {
        let reader = try token(#"key_prefix "" { policy = "read" }"#)
        #expect(try ask("PUT", "/v1/kv/a", "1").status == 200)
        let index = try ask("GET", "/v1/kv/a").index
        let client = try world.client()
        try client.ask("GET", "/v1/kv/a?index=\(index)&token=\(reader)")
        #expect(try client.answer() == nil)
        let own = try JSONReader.value(in: Array(try ask("GET", "/v1/acl/token/self", as: reader).body.utf8))
        guard case .text(let accessor)? = own["AccessorID"] else { return }
        #expect(try ask("DELETE", "/v1/acl/token/\(accessor)").body == "true")
        #expect(try ask("PUT", "/v1/kv/a", "2").status == 200)
        #expect(try client.answer()?.status == 403)
    }

    @Test("a transaction that may not do everything does nothing")
    func transactions() throws {
        let writer = try token(#"key_prefix "a/" { policy = "write" }"#)
        let answer = try ask(
            "PUT", "/v1/txn", #"[{"KV":{"Verb":"set","Key":"a/1"}},{"KV":{"Verb":"set","Key":"b"}}]"#,
            as: writer)
        #expect(answer.status == 409 && answer.body.contains(#"[{"OpIndex":1,"What":"Permission denied"}]"#))
        #expect(try ask("GET", "/v1/kv/a/1").status == 404)
    }

    @Test("who asks for a tree in a transaction is told of what he may read")
    func trees() throws {
        for key in ["a/1", "b"] { #expect(try ask("PUT", "/v1/kv/\(key)", "x").body == "true") }
        let (tree, write) = (#"{"KV":{"Verb":"get-tree","Key":""}}"#, #"{"KV":{"Verb":"set","Key":"a/2"}}"#)
        #expect(try world.ask("PUT", "/v1/txn", "[\(tree)]").body.contains(#""Results":[]"#))
        let writer = try token(#"key_prefix "a/" { policy = "write" }"#)
        for body in ["[\(tree)]", "[\(write),\(tree)]"] {
            let answer = try ask("PUT", "/v1/txn", body, as: writer)
            #expect(
                answer.status == 200 && answer.body.contains("a/1") && !answer.body.contains(#""Key":"b""#))
        }
    }

    @Test("nobody changes by another's name, or in other letters, what he has no right to")
    func replaces() throws {
        let writer = try token(#"service "web" { policy = "write" }"#)
        func register(_ path: String, _ body: String, as secret: String = "root") throws -> Int {
            try ask("PUT", "/v1/agent/\(path)/register", body, as: secret).status
        }
        #expect(
            try register("service", #"{"ID":"DB-1","Name":"db","Check":{"CheckID":"up","TTL":"9s"}}"#) == 200)
        #expect(try register("service", #"{"Name":"web"}"#, as: writer) == 200)
        #expect(try register("service", #"{"ID":"db-1","Name":"web"}"#, as: writer) == 403)
        let check = #"{"CheckID":"UP","Name":"x","ServiceID":"web","TTL":"10s"}"#
        #expect(try register("check", check, as: writer) == 403)
        #expect(try register("check", check.replacing("UP", with: "own"), as: writer) == 200)
        #expect(
            try register("service", #"{"Name":"web","Check":{"CheckID":"up","TTL":"9s"}}"#, as: writer) == 403
        )
        let everywhere =
            #"{"Node":"default","SkipNodeUpdate":true,"Check":{"CheckID":"up","ServiceID":"web","Status":"critical"}}"#
        #expect(try ask("PUT", "/v1/catalog/register", everywhere, as: writer).status == 403)
        for id in ["up", "own"] {
            let set =
                #"[{"Check":{"Verb":"set","Check":{"Node":"default","CheckID":"\#(id)","ServiceID":"web"}}}]"#
            #expect(try ask("PUT", "/v1/txn", set, as: writer).status == (id == "own" ? 200 : 409))
        }
    }

    @Test("a query with a token answers by its rights, and does not show it")
    func queries() throws {
        #expect(try ask("PUT", "/v1/agent/service/register", #"{"Name":"db"}"#).status == 200)
        let reader = try token(#"service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }"#)
        for (name, token) in [("open", reader), ("closed", "")] {
            let body = #"{"Name":"\#(name)","Token":"\#(token)","Service":{"Service":"db"}}"#
            #expect(try ask("POST", "/v1/query", body).status == 200)
        }
        #expect(try world.ask("GET", "/v1/query/open/execute").body.contains(#""Service":"db","Tags""#))
        #expect(try world.ask("GET", "/v1/query/closed/execute").body.contains(#""Nodes":[]"#))
        #expect(try ask("GET", "/v1/query").body.contains(reader))
        let other = try token(#"query_prefix "" { policy = "read" }"#)
        let seen = try ask("GET", "/v1/query", as: other).body
        #expect(seen.contains("<hidden>") || seen.contains(#"\u003chidden"#))
        #expect(!seen.contains(reader))
    }

    @Test("a token ends when it is said to")
    func expires() throws {
        let soon = Timestamp.text(Timestamp.now + 600)
        let made = try ask("PUT", "/v1/acl/token", #"{"ExpirationTime":"\#(soon)"}"#)
        #expect(made.status == 200 && made.body.contains(#""ExpirationTime":"\#(soon)""#))
        for time in ["tomorrow", "2020-01-01T00:00:00Z", "2999-01-01T00:00:00Z"] {
            #expect(try ask("PUT", "/v1/acl/token", #"{"ExpirationTime":"\#(time)"}"#).status >= 400)
        }
    }

    @Test("the first token is made once, and again where its loss is told")
    func bootstrap() throws {
        var reset: UInt64?
        let lost = Lost()
        let world = try ConsulWorld { settings in
            settings.access.isOn = true
            settings.access.takeReset = { lost.index }
        }
        #expect(try world.ask("PUT", "/v1/acl/bootstrap").status == 200)
        let refused = try world.ask("PUT", "/v1/acl/bootstrap")
        #expect(refused.status == 403)
        reset = UInt64(refused.body.split(separator: ":").last?.filter(\.isNumber) ?? "")
        lost.index = try #require(reset) + 1
        #expect(try world.ask("PUT", "/v1/acl/bootstrap").status == 403)
        lost.index = reset
        #expect(try world.ask("PUT", "/v1/acl/bootstrap").status == 200)
    }

    private final class Lost: @unchecked Sendable { var index: UInt64? }
}
