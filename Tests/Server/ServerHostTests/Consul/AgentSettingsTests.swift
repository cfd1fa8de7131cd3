import ConsulCLI
import Testing

@testable import CommandSupport
@testable import ConsulAgent
@testable import ServerConfiguration
@testable import ServerHost

@Suite("What a Consul's agent is started with") struct AgentSettingsTests {
    private func settings(_ arguments: String..., files: [String: String] = [:]) throws -> AgentSettings {
        let configuration = try AgentConfiguration(
            arguments,
            read: { path throws(UsageError) in
                guard let text = files[path] else { throw UsageError(message: "cannot read \(path)") }
                return text
            },
            names: { directory in
                files.keys.filter { $0.hasPrefix(directory + "/") }.map {
                    String($0.dropFirst(directory.count + 1))
                }
            })
        return try AgentSettings(
            configuration, .init(hostName: "host", temporaryDirectory: { () throws(UsageError) in "/tmp/x" }))
    }

    private func reason(_ body: () throws -> AgentSettings) -> String {
        do {
            _ = try body()
            return ""
        } catch { return (error as? UsageError)?.message ?? "\(error)" }
    }

    @Test("files, texts and flags count in this order")
    func order() throws {
        let files = [
            "/etc/c/a.hcl":
                "server = true\ndata_dir = \"/data\"\nports { http = 1 https = -1 }\nclient_addr = \"0.0.0.0\"",
            "/etc/c/b.json":
                #"{"ports": {"http": 2}, "datacenter": "East-1", "acl": {"enabled": true, "default_policy": "deny"}}"#,
            "/etc/c/notes.txt": "no settings",
        ]
        let flags = try settings(
            "-config-dir", "/etc/c", "-hcl", "ports { dns = 3 }", "-http-port=4", files: files
        ).flags
        #expect(flags["listen-consul"] == "0.0.0.0:4" && flags["listen-consul-dns"] == "0.0.0.0:3")
        #expect(
            flags["data-dir"] == "/data/synod" && flags["name"] == "host"
                && flags["consul-datacenter"] == "east-1")
        #expect(flags["consul-acl"] == "deny" && flags["listen-consul-https"] == nil)
    }

    @Test("a single server whose server port stays on loopback has the machine's address in the catalog")
    func addressOfSecuredServer() throws {
        let surroundings = AgentSettings.Surroundings(
            hostName: "host", temporaryDirectory: { () throws(UsageError) in "/tmp/x" },
            privateAddress: { "10.0.0.9" })
        func settings(_ mode: String) throws -> AgentSettings {
            let configuration = try AgentConfiguration(
                [mode, "-data-dir=/d", "-hcl=acl { enabled = true }"], read: { _ throws(UsageError) in "" },
                names: { _ in [] })
            return try AgentSettings(configuration, surroundings)
        }
        let server = try settings("-server")
        #expect(server.flags["listen-peer-urls"] == "http://127.0.0.1:8300")
        #expect(server.ownNode.address == "10.0.0.9")
        #expect(try settings("-dev").ownNode.address == nil)
    }

    @Test("a token that no supported request can create gets a warning without its secret")
    func legacyTokens() throws {
        let tokens = #"initial_management = "root" default = "root" agent = "s3cret" agent_recovery = "any""#
        let notices = try settings("-dev", "-hcl=acl { enabled = true tokens { \(tokens) } }").notices
        #expect(notices.count == 1 && notices[0].hasPrefix("acl.tokens.agent is not a UUID"))
        #expect(!notices.joined().contains("s3cret"))
    }

    @Test("several servers are called as each of them names them")
    func members() throws {
        let flags = try settings(
            "-server", "-data-dir=/d", "-node=b", "-bootstrap-expect=3", "-retry-join=a.example.org:8301",
            "-retry-join=b.example.org", "-retry-join=c.example.org"
        ).flags
        #expect(
            flags["initial-cluster"]
                == "a=http://a.example.org:8300,b=http://b.example.org:8300,c=http://c.example.org:8300")
        #expect(flags["name"] == "b" && flags["initial-advertise-peer-urls"] == "http://b.example.org:8300")
        #expect(
            reason { try settings("-server", "-data-dir=/d", "-node=z", "-retry-join=a", "-retry-join=b") }
                .hasPrefix("retry_join does not list this server"))
        // It would begin a cluster of its own.
        #expect(
            reason { try settings("-server", "-data-dir=/d", "-node=z", "-retry-join=10.0.0.1") }
                .hasPrefix("retry_join does not list this server"))
        #expect(try settings("-server", "-data-dir=/d", "-node=z", "-retry-join=z").flags["name"] == "z")
    }

    @Test("a list that does not name all servers becomes --join and --bootstrap-expect")
    func joining() throws {
        let own = ["-server", "-data-dir=/d", "-node=z", "-bind=10.0.0.9"]
        func flags(_ first: String, _ second: String) throws -> [String?] {
            let flags = try settings(own[0], own[1], own[2], own[3], first, second).flags
            return ["name", "join", "bootstrap-expect", "initial-cluster"].map { flags[$0] }
        }
        #expect(
            try flags("-bootstrap-expect=3", "-retry-join=servers.example.org")
                == ["z", "http://servers.example.org:8300", "3", nil])
        #expect(
            try flags("-bootstrap-expect=3", "-retry-join=10.0.0.9") == [
                "z", "http://10.0.0.9:8300", "3", nil,
            ])
        #expect(
            try flags("-retry-join=a:8301", "-retry-join=b") == [
                "z", "http://a:8300,http://b:8300", nil, nil,
            ])
    }

    @Test(
        "a server that knows no other server bootstraps alone only if a setting asks for that",
        arguments: [
            ("", true), ("bootstrap = false", true), ("bootstrap_expect = 0", true),
            (#"retry_join = ["10.0.0.9"]"#, true),
            (#"retry_join = ["10.0.0.9"] bootstrap_expect = 1"#, false),
            ("bootstrap = false bootstrap_expect = 1", false),
            ("bootstrap = true bootstrap_expect = 0", false),
        ])
    func implicitBootstrap(text: String, waits: Bool) throws {
        let flags = try settings(
            "-server", "-data-dir=/d", "-node=z", "-bind=10.0.0.9", "-hcl=ui = false \(text)"
        ).flags
        #expect(flags["join"] == (waits ? "http://10.0.0.9:8300" : nil) && flags["bootstrap-expect"] == nil)
        #expect((flags["initial-cluster"] == nil) == waits)
    }

    @Test("services of the file are told, and what has no effect is said")
    func registrations() throws {
        let text =
            #"service { name = "web" port = 80 } services = [{name = "db"}] check { name = "c" ttl = "9s" } telemetry {}"#
        let settings = try settings("-dev", "-hcl", text)
        let registrations = AgentSettings.registrations(
            in: try AgentConfiguration(["-hcl", text], read: { _ in "" }, names: { _ in [] }))
        #expect(registrations.map(\.path) == ["service/register", "service/register", "check/register"])
        #expect(registrations[0].body == #"{"name":"web","port":80}"#)
        #expect(settings.notices == ["telemetry has no effect in Synod"])
    }

    @Test("what cannot be as it says is refused")
    func refused() {
        #expect(reason { try settings("-server") } == "data_dir cannot be empty")
        #expect(reason { try settings("-dev", "-htpp-port=1") }.contains("-http-port"))
        #expect(reason { try settings("-dev", "-hcl", "a = ") }.hasPrefix("Error parsing -hcl: At 1:"))
        #expect(reason { try settings("-dev", "-domain=a..b") }.hasPrefix("domain has an invalid value"))
        let open = #"ports { https = 8501 } verify_incoming = true cert_file = "c" key_file = "k""#
        #expect(reason { try settings("-dev", "-hcl", open) }.hasPrefix("verify_incoming: ca_file"))
    }

    @Test("an agent that is no server hands requests to those that it is to join")
    func withoutData() throws {
        func plan(_ arguments: String...) throws -> AgentPlan {
            let configuration = try AgentConfiguration(arguments, read: { _ in "" }, names: { _ in [] })
            return try AgentPlan(configuration, hostName: "edge.example.org")
        }
        let joined = try plan(
            "-retry-join=10.0.0.1:8301", "-retry-join=b.example.org", "-client=0.0.0.0", "-dns-port=-1")
        #expect(joined.servers.map { $0[0].text } == ["10.0.0.1:8300", "b.example.org:8300"])
        #expect(joined.node == "edge.example.org" && joined.clients.map(\.text) == ["http://0.0.0.0:8500"])
        #expect(joined.names.isEmpty)
        #expect(try plan("-data-dir=/d").servers.isEmpty)
    }

    @Test("--join defaults to port 8500 with either scheme, as in release 0.3")
    func joinPort() throws {
        let line = VerbLine(
            given: [("join", "a.example,https://b.example,https://c.example:8501")], words: [])
        #expect(
            try AgentPlan(line, hostName: "host").servers.map { $0[0].text }
                == ["http://a.example:8500", "https://b.example:8500", "https://c.example:8501"])
    }
}
