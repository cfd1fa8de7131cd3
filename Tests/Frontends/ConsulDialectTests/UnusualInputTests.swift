import Coordination
import NIOCore
import Testing

@testable import ConsulDialect

@Suite("Unusual names, numbers and bodies") struct UnusualInputTests {
    private func securedWorld() throws -> ConsulWorld {
        try ConsulWorld { settings in
            settings.maxBodyBytes = 512 << 10
            (settings.access.isOn, settings.access.allowsByDefault) = (true, false)
            settings.access.managementToken = "root"
        }
    }

    private func field(_ name: String, of answer: ConsulWorld.Answer) throws -> String {
        try #require(try RequestFields(JSONReader.value(in: Array(answer.body.utf8))).text(name))
    }

    /// Sends a request head and the start of its body. Returns the status, or nil if the server waits for the
    /// rest.
    private func start(_ line: String, _ header: String, _ body: String = "", in world: ConsulWorld) throws
        -> Int?
    {
        let client = try world.client()
        try client.channel.writeInbound(
            ByteBuffer(string: "\(line) HTTP/1.1\r\nHost: x\r\n\(header)\r\n\r\n\(body)"))
        return try client.answer()?.status
    }

    @Test("a large body is refused on its head unless the token could use it")
    func largeBodies() throws {
        let world = try securedWorld()
        let (large, huge) = ("Content-Length: 100000", "Content-Length: 200000000")
        #expect(
            try start("PUT /v1/kv/a?token=root", large, in: world) == nil,
            "the initial token is not stored yet")
        let policy = #"{"Name":"p","Rules":"key_prefix \"own/\" { policy = \"write\" }"}"#
        _ = try world.ask("PUT", "/v1/acl/policy?token=root", policy)
        let token = try field(
            "SecretID", of: world.ask("PUT", "/v1/acl/token?token=root", #"{"Policies":[{"Name":"p"}]}"#))
        for line in [
            "POST /v1/snapshot", "GET /v1/snapshot", "PUT /v1/snapshots", "PUT /v1/snapshot/../kv/a",
        ] {
            #expect(try start(line + "?token=root", huge, in: world) == 413, "\(line)")
        }
        for line in [
            "PUT /v1/snapshot", "PUT /v1/kv/a", "PUT /v1/txn", "GET /v1/catalog/nodes", "POST /nothing",
            "PUT /v1/txn?token=unknown", "PUT /v1/kv/other?token=\(token)", "PUT /v1/snapshot?token=\(token)",
        ] { #expect(try start(line, large, in: world) == 403, "\(line)") }
        for line in ["PUT /v1/kv/own/a", "PUT /v1/txn"] {
            #expect(try start(line + "?token=\(token)", large, in: world) == nil, "\(line)")
        }
        let chunk = "20000\r\n" + String(repeating: "x", count: 70_000)
        #expect(try start("PUT /v1/kv/a", "Transfer-Encoding: chunked", chunk, in: world) == 403)
    }

    @Test("snapshot uploads share one limit, and a closed connection returns its share")
    func snapshotUploads() throws {
        let (world, length) = (try ConsulWorld(), "Content-Length: \(SnapshotArchive.mostBytes / 4 * 3)")
        let first = try world.client()
        try first.channel.writeInbound(
            ByteBuffer(string: "PUT /v1/snapshot HTTP/1.1\r\nHost: x\r\n\(length)\r\n\r\n"))
        #expect(try start("PUT /v1/snapshot", length, in: world) == 429)
        first.channel.close(promise: nil)
        world.loop.run()
        #expect(try start("PUT /v1/snapshot", length, in: world) == nil)
    }

    @Test("keys that are not UTF-8 keep their bytes, and other such names are refused")
    func binaryKeys() throws {
        let world = try ConsulWorld()
        let keys = ["caf%E8", "caf%E9", "caf%EF%BF%BD"]
        for key in keys { _ = try world.ask("PUT", "/v1/kv/\(key)", key) }
        for key in keys { #expect(try world.ask("GET", "/v1/kv/\(key)?raw").body == key) }
        #expect(try world.ask("GET", "/v1/kv//caf%E9").headers["location"] == "/v1/kv/caf%E9")
        _ = try world.ask("DELETE", "/v1/kv/caf%E8?recurse")
        #expect(try keys.map { try world.ask("GET", "/v1/kv/\($0)").status } == [404, 200, 200])
        #expect(try world.ask("PUT", "/v1/agent/service/deregister/caf%E9").status == 400)
    }

    @Test("names that differ only in Unicode normal form stay apart")
    func normalForms() throws {
        let world = try ConsulWorld()
        for (name, status) in [("\u{E9}", "passing"), ("e\u{301}", "critical")] {
            let body = #"{"Name":"\#(name)","Tags":["\#(name)"],"Check":{"TTL":"1h","Status":"\#(status)"}}"#
            #expect(try world.ask("PUT", "/v1/agent/service/register", body).status == 200)
        }
        let expected = "{\"consul\":[],\"e\u{301}\":[\"e\u{301}\"],\"\u{E9}\":[\"\u{E9}\"]}"
        #expect(try Array(world.ask("GET", "/v1/catalog/services").body.utf8) == Array(expected.utf8))
        #expect(try world.ask("GET", "/v1/health/service/%C3%A9?passing").body != "[]")
        #expect(try world.ask("GET", "/v1/health/service/%C3%A9?tag=e%CC%81").body == "[]")
        #expect(try world.ask("GET", "/v1/agent/health/service/id/%C3%A9").status == 200)
    }

    @Test("a check stays with a service that is registered again in another letter case")
    func letterCase() throws {
        let world = try ConsulWorld()
        _ = try world.ask("PUT", "/v1/agent/service/register", #"{"Name":"web","Check":{"TTL":"1h"}}"#)
        _ = try world.ask("PUT", "/v1/agent/service/register", #"{"Name":"web","ID":"WEB"}"#)
        #expect(try world.ask("GET", "/v1/health/service/web?passing").body == "[]")
        #expect(try world.ask("GET", "/v1/agent/checks").body.contains("service:web"))
    }

    @Test("a role that lists itself grants its own rules")
    func roleCycle() throws {
        let world = try securedWorld()
        let id = try field("ID", of: world.ask("PUT", "/v1/acl/role?token=root", #"{"Name":"r"}"#))
        let role = #"{"Name":"r","Roles":[{"Name":"r"}],"Policies":[{"Name":"global-management"}]}"#
        #expect(try world.ask("PUT", "/v1/acl/role/\(id)?token=root", role).status == 200)
        let token = try field(
            "SecretID", of: world.ask("PUT", "/v1/acl/token?token=root", #"{"Roles":[{"Name":"r"}]}"#))
        #expect(try world.ask("PUT", "/v1/kv/a?token=\(token)").body == "true")
    }

    @Test("a stored token with negative times counts as expired")
    func negativeTimes() throws {
        let document = CatalogDocument(.token, "t", text: #"{"Created":-1,"Expires":-1}"#)
        let token = try ConsulWorld().service.read { try AccessToken(document, in: CatalogReader($0)) }
        #expect(token.isOver && token.created == 0)
    }

    @Test(
        "every request with an extreme number gets a response",
        arguments: ["-9223372036854775808", "-1", "9223372036854775807", "18446744073709551615", "1e999"])
    func extremeNumbers(number: String) throws {
        let world = try securedWorld()
        func ask(_ method: String, _ path: String, _ body: String = "") throws -> Int {
            try world.ask(method, "/v1/\(path)\(path.contains("?") ? "&" : "?")token=root", body).status
        }
        for value in [number, "\"\(number)ns\""] {
            #expect(try ask("PUT", "acl/token", #"{"ExpirationTTL":\#(value)}"#) != 200)
            _ = try ask("PUT", "session/create", #"{"LockDelay":\#(value)}"#)
            _ = try ask("PUT", "session/create", #"{"TTL":\#(value)}"#)
            let check = #"{"TTL":\#(value),"DeregisterCriticalServiceAfter":\#(value)}"#
            _ = try ask("PUT", "agent/service/register", #"{"Name":"a","Check":\#(check)}"#)
            let alias =
                #"{"Name":"b","AliasService":"a","Interval":\#(value),"SuccessBeforePassing":\#(value)}"#
            _ = try ask("PUT", "agent/check/register", alias)
            let weights = #"{"Passing":\#(value),"Warning":\#(value)}"#
            _ = try ask(
                "PUT", "agent/service/register", #"{"Name":"c","Port":\#(value),"Weights":\#(weights)}"#)
            _ = try ask("POST", "query", #"{"Service":{"Service":"c"},"DNS":{"TTL":\#(value)}}"#)
        }
        for path in ["health/service/c?wait=\(number)ns", "query/q/execute?limit=\(number)"] {
            _ = try ask("GET", path)
        }
        _ = try ask("PUT", "operator/autopilot/configuration?cas=\(number)", "{}")
        world.pass(200)
        #expect(try ask("GET", "agent/checks") == 200)
    }
}
