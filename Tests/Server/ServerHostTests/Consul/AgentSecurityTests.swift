import Testing

@testable import CommandSupport
@testable import ConsulAgent
@testable import ServerConfiguration
@testable import ServerHost

@Suite("Security settings of a Consul agent") struct AgentSecurityTests {
    private static let certificates: String = #"cert_file = "c" key_file = "k" ca_file = "a" "#
    private static let cluster: String = #"retry_join = ["host", "other"] "#

    private func configuration(_ texts: [String]) throws(UsageError) -> AgentConfiguration {
        try AgentConfiguration(texts.map { "-hcl=\($0)" }, read: { _ in "" }, names: { _ in [] })
    }

    private func server(_ texts: String...) throws(UsageError) -> AgentSettings {
        try AgentSettings(
            try configuration(texts + [#"data_dir = "/d""#]),
            .init(hostName: "host", temporaryDirectory: { () throws(UsageError) in "/t" }))
    }

    private func client(_ text: String) throws(UsageError) -> AgentPlan {
        try AgentPlan(try configuration([text, #"retry_join = ["10.0.0.1"]"#]), hostName: "host")
    }

    @Test(
        "servers and client agents refuse these settings by name, without quoting a secret",
        arguments: [
            (#"acl { enabled = true default_polcy = "deny" }"#, "did you mean default_policy?"),
            (#"acl { enable = true }"#, "acl.enable is not"), (#"acl { enabled = "yes" }"#, "acl.enabled"),
            (#"acl { enabled = 1 }"#, "acl.enabled"), (#"acl = true"#, "acl has an invalid value"),
            (#"acl.enabled = true"#, "nested blocks"),
            (#"alc { enabled = true }"#, "alc is not"), (#"default_policy = "deny""#, "default_policy"),
            (#"acl_default_polcy = "deny""#, "acl_default_polcy"),
            (#"acl { tokens { master = ["s3cret"] } }"#, "acl.tokens.master"),
            (#"encrypt = "s3cret""#, "16, 24 or 32 bytes"),
            (#"acl_master_token = s3cret"#, "Error parsing"),
            (#"verify_incomming = true"#, "verify_incomming"),
            (#"tls { default { verify_incoming = true } }"#, "tls.default is not"),
            (#"tls { defaults { tls_min_version = "1.3" } }"#, "tls_min_version"),
            (#"tls_cipher_suites = "NONE""#, "tls_cipher_suites"), (#"cert_file = "c""#, "key_file"),
            (#"verify_outgoing = true"#, "verify_outgoing"),
            (#"verify_server_hostname = true"#, "verify_server_hostname"),
            (#"auto_config { enabled = true }"#, "auto_config.enabled"),
            (#"addresses { htpp = "127.0.0.1" }"#, "addresses.htpp"),
            (#"addresses { http = "{{ GetUnknown }}" }"#, "addresses.http"),
            (#"addresses { dns = "unix:///s" }"#, "addresses.dns"),
            (#"ports { http = "off" }"#, "ports.http"),
            (#"unix_sockets { mode = "0700" }"#, "unix_sockets.mode"),
            (#"http_config { allow_write_http_from = ["10.0.0.0/33"] }"#, "allow_write_http_from"),
            (#"http_config { block_endpoints = ["v1/acl"] }"#, "block_endpoints"),
            (#"http_config { response_headers { A = "1\r\nB: 2" } }"#, "response_headers"),
            (#"limits { rpc_rate = 0.5 }"#, "limits.rpc_rate"),
            (#"limits { request_limits { mode = "enforcing" } }"#, "limits.request_limits.mode"),
            (#"limits { kv_max_value_size = 9223372036854775807 }"#, "limits.kv_max_value_size"),
            (#"limits { txn_max_req_len = 1000000 }"#, "limits.txn_max_req_len"),
            (#"serf_lan_allowed_cidrs = ["10.0.0.0/8"]"#, "serf_lan_allowed_cidrs"),
        ])
    func refusedByBoth(text: String, named: String) {
        let errors = [
            #expect(throws: UsageError.self) { try server(text) },
            #expect(throws: UsageError.self) { try client(text) },
        ]
        for message in errors.map({ $0?.message ?? "" }) {
            #expect(message.contains(named) && !message.contains("s3cret"), "\(message)")
        }
    }

    @Test(
        "a server refuses settings that would leave it open",
        arguments: [
            (#"acl { default_policy = "deny" }"#, "acl.enabled"),
            (#"acl { enabled = true } datacenter = "b" primary_datacenter = "a""#, "primary_datacenter"),
            (cluster + "verify_incoming_rpc = true", "verify_incoming"),
        ])
    func refusedByServer(text: String, named: String) {
        let error = #expect(throws: UsageError.self) { try server(text) }
        #expect(error?.message.contains(named) == true)
    }

    @Test("values that ask for nothing do not stop the start")
    func defaults() throws {
        let text = """
            acl { enabled = false default_policy = "deny" down_policy = "extend-cache" tokens { dns = "" } }
            encrypt = "" verify_incoming = false verify_outgoing = false verify_server_hostname = false
            ca_file = "" cert_file = "" key_file = "" tls_min_version = "tls12" tls_cipher_suites = ""
            auto_encrypt { tls = false allow_tls = false } audit { enabled = false } addresses { http = "" }
            http_config { block_endpoints = [] response_headers {} } ports { https = -1 grpc = 8502 }
            limits { rpc_rate = -1 rpc_max_burst = 1000 https_handshake_timeout = "5s" txn_max_req_len = 524288 }
            serf_lan_allowed_cidrs = []
            """
        let settings = try server(text)
        #expect(settings.flags["consul-acl"] == nil)
        #expect(settings.notices.allSatisfy { $0.contains("acl.down_policy") || $0.contains("ports.grpc") })
        #expect(
            try client(text).servers.map { $0.map(\.text) } == [["10.0.0.1:8300", "http://10.0.0.1:8500"]])
    }

    @Test("a client agent with a key has no route without encryption")
    func key() throws {
        let key = #"encrypt = "AAAAAAAAAAAAAAAAAAAAAA==" "#
        #expect(try client(key).servers.map { $0.map(\.text) } == [["10.0.0.1:8300"]])
        let error = #expect(throws: UsageError.self) { try client(key + #"start_join = ["http://a:8500"]"#) }
        #expect(error?.message.hasPrefix("encrypt: http://a:8500 is not encrypted") == true)
    }

    @Test("a single server with ACLs opens its server port only if that is protected or asked for")
    func singleServer() throws {
        let texts = ["", #"bind_addr = "10.0.0.1""#, #"encrypt = "AAAAAAAAAAAAAAAAAAAAAA==""#]
        #expect(
            try texts.map { try server("acl { enabled = true }", $0).flags["listen-peer-urls"] }
                == ["http://127.0.0.1:8300", "http://10.0.0.1:8300", "https://0.0.0.0:8300"])
    }

    @Test("a null in a later file does not turn a setting off")
    func null() throws {
        let settings = try server(
            #"acl { enabled = true default_policy = "deny" }"#,
            #"{"acl": {"enabled": null, "default_policy": null}}"#)
        #expect(settings.flags["consul-acl"] == "deny")
    }

    @Test("servers allow weaker protection only while the settings declare a transition")
    func transitions() throws {
        func allowed(_ texts: String..., hasPlaintextPeers: Bool = true) throws -> [Bool] {
            let transition = PeerTransition(
                try AgentSecurity(try configuration(texts), isServer: true),
                hasPlaintextPeers: hasPlaintextPeers)
            return [transition.acceptsPlaintext, transition.dialsPlaintext, transition.sharedKey != nil]
        }
        let key = #"encrypt = "AAAAAAAAAAAAAAAAAAAAAA==""#
        let (incoming, outgoing) = ("encrypt_verify_incoming = false", "encrypt_verify_outgoing = false")
        let nothing = [false, false, false]
        #expect(try allowed(key, incoming, outgoing) == [true, true, false])
        #expect(try allowed(key, incoming) == [true, false, false])
        #expect(try allowed(key, outgoing) == nothing)
        #expect(try allowed(key) == nothing)
        #expect(try allowed(key, Self.certificates) == [false, false, true])
        #expect(try allowed(Self.certificates) == [true, true, false])
        #expect(try allowed(Self.certificates, hasPlaintextPeers: false) == nothing)
        for setting in ["verify_incoming", "verify_outgoing", "verify_server_hostname"] {
            #expect(try allowed(key, incoming, outgoing, Self.certificates, "\(setting) = true") == nothing)
        }
        #expect(throws: UsageError.self) { try allowed(key, #"encrypt_secondary_keys = ["short"]"#) }
        #expect(throws: UsageError.self) {
            try allowed(#"encrypt_secondary_keys = ["AAAAAAAAAAAAAAAAAAAAAA=="]"#)
        }
    }

    @Test("TLS settings and limits become the server's flags")
    func flags() throws {
        let flags = try server(
            "tls { defaults { \(Self.certificates) verify_incoming = true } https { verify_incoming = false } }",
            #"tls { internal_rpc { verify_server_hostname = true } } datacenter = "East" ports { https = 8501 }"#,
            "limits { http_max_conns_per_client = 7 }"
        ).flags
        #expect(
            flags["peer-cert-allowed-hostname"] == "server.east.consul"
                && flags["peer-trusted-ca-file"] == "a")
        #expect(flags["listen-peer-urls"] == "https://0.0.0.0:8300")
        #expect(flags["consul-cert-file"] == "c" && flags["consul-ca-file"] == nil)
        #expect(flags["max-connections-per-address"] == "7")
    }
}
