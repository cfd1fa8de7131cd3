import CommandSupport
import ConsulCLI
import ConsulDialect
import Glibc
import TLS

/// What the configuration of a Consul's server asks for, as flags of `synod serve`.
package struct AgentSettings {
    /// What lies around it. Tests bring their own.
    package struct Surroundings {
        package var hostName: String
        /// An empty directory for a server that keeps nothing.
        var temporaryDirectory: () throws(UsageError) -> String
        /// The machine's private IP address, if it has one.
        var privateAddress: () -> String? = { nil }
    }

    package internal(set) var flags: [String: String] = [:]
    package internal(set) var notices: [String] = []
    package private(set) var ownTokens: [String: String] = [:]
    package internal(set) var ownNode = NodeSettings()
    /// The TLS between servers that have the `encrypt` key and no certificates.
    package internal(set) var peerKey: TLSSettings?
    package internal(set) var membership: ServerMembership?
    package internal(set) var gossip: PoolSettings?
    /// Whether no setting gives this server a cluster if its data directory is empty.
    var waitsForJoin: Bool = false

    package let security: AgentSecurity
    package let dns: DNSSettings
    package let agentPort: AgentPort

    let configuration: AgentConfiguration

    package init(_ configuration: AgentConfiguration, _ surroundings: Surroundings) throws(UsageError) {
        self.configuration = configuration
        security = try AgentSecurity(configuration, isServer: true)
        dns = try configuration.dnsSettings()
        agentPort = try AgentPort(security)
        ownNode.meta = try configuration.nodeMeta()
        let isForTrying = configuration.isTrue("dev")
        try takeDirectory(isForTrying, surroundings)
        try takeClients()
        takeUI()
        try takeAccess()
        try takeMembers(surroundings)
        try takeLimits()
        takeAutopilot()
        notices +=
            AgentKeys.notices(for: configuration, isServer: true) + configuration.tokenNotices
            + AgentConfiguration.certificateFileNotices
    }

    // MARK: Where it is

    private mutating func takeDirectory(
        _ isForTrying: Bool, _ surroundings: Surroundings
    ) throws(UsageError) {
        if let directory = configuration.text("data_dir"), !directory.isEmpty {
            // Beside what a Consul may have left there.
            flags["data-dir"] = directory + "/synod"
            if access(directory + "/raft/peers.json", F_OK) == 0 {
                notices.append(
                    "\(directory)/raft/peers.json is not applied; delete it. To recover from a lost quorum, start all "
                        + "surviving servers, and run this on one of them: synod admin recover --data-dir=\(directory)"
                )
            }
        } else if isForTrying {
            flags["data-dir"] = try surroundings.temporaryDirectory()
            flags["unsafe-no-fsync"] = "true"
        } else {
            throw UsageError(message: "data_dir cannot be empty")
        }
        flags["listen-client-urls"] = ""
        flags["listen-zookeeper"] = ""
        flags["log-outputs"] = configuration.logFile.map { "stderr,\($0)" }
        if configuration.isTrue("log_json") { flags["log-format"] = "json" }
        flags["log-level"] = configuration.logLevel
    }

    private mutating func takeUI() {
        guard
            configuration.text("ui_config.enabled") ?? configuration.text("ui") ?? configuration.text("dev")
                == "true"
        else { return }
        flags["consul-ui"] = "true"
    }

    private mutating func takeClients() throws(UsageError) {
        let http = try security.listenAddresses("http", defaultPort: 8500)
        flags["listen-consul"] = http.joined(separator: ",")
        flags["listen-consul-dns"] = try security.listenAddresses("dns", defaultPort: 8600).joined(
            separator: ",")
        if let datacenter = configuration.text("datacenter") {
            flags["consul-datacenter"] = datacenter.lowercased()
        }
        let recursors = configuration.texts("recursors")
        if try !configuration.recursors().isEmpty {
            flags["consul-recursors"] = recursors.joined(separator: ",")
        }
        if configuration.isTrue("enable_script_checks") {
            flags["consul-script-checks"] = "on"
        } else if configuration.isTrue("enable_local_script_checks") {
            flags["consul-script-checks"] = "local"
        }
        if security.requiresTLS13 { flags["tls-min-version"] = "TLS1.3" }
        flags["cipher-suites"] = try security.cipherSuites()?.joined(separator: ",")
        try takeHTTPS()
    }

    private mutating func takeHTTPS() throws(UsageError) {
        let (addresses, tls): ([String], AgentSecurity.TLSOptions) = (
            try security.httpsAddresses(), security.https
        )
        guard !addresses.isEmpty else { return }
        flags["listen-consul-https"] = addresses.joined(separator: ",")
        (flags["consul-cert-file"], flags["consul-key-file"]) = (tls.certFile, tls.keyFile)
        if tls.verifiesIncoming { flags["consul-ca-file"] = tls.caFile }
    }

    private mutating func takeLimits() throws(UsageError) {
        flags["max-connections-per-address"] = try security.connectionsPerAddress()
        let bodyBytes = try security.bodyBytes()
        if bodyBytes != AgentSecurity.defaultBodyBytes { flags["consul-max-body-bytes"] = "\(bodyBytes)" }
    }

    // MARK: Rights and registrations

    private mutating func takeAccess() throws(UsageError) {
        let policy = configuration.nonEmptyText("acl.default_policy", "acl_default_policy") ?? "allow"
        guard configuration.usesACLs else {
            guard policy == "deny", configuration.text("acl.enabled") == nil else { return }
            throw UsageError(
                message:
                    "acl.default_policy is deny, but ACLs are not enabled; set acl.enabled to true or false")
        }
        let datacenter = flags["consul-datacenter"] ?? "dc1"
        for key in ["primary_datacenter", "acl_datacenter"] {
            guard let primary = configuration.nonEmptyText(key), primary.lowercased() != datacenter else {
                continue
            }
            throw UsageError(
                message:
                    "\(key): the ACLs of \(primary) would not apply, because ACLs are not replicated between "
                    + "datacenters; set it to \(datacenter) and bootstrap ACLs here")
        }
        flags["consul-acl"] = policy
        flags["consul-acl-key-lists"] =
            configuration.isTrue("acl.enable_key_list_policy", "acl_enable_key_list_policy") ? "true" : nil
        flags["consul-acl-token"] = configuration.nonEmptyText(
            "acl.tokens.initial_management", "acl.tokens.master", "acl_master_token")
        ownTokens = configuration.tokens
    }

    /// Services and checks that a configuration has.
    package static func registrations(in configuration: AgentConfiguration) -> [(path: String, body: String)]
    {
        [(["service", "services"], "service/register"), (["check", "checks"], "check/register")].flatMap {
            keys, path in
            keys.flatMap(configuration.values).flatMap { value -> [(path: String, body: String)] in
                let all: [JSONValue] = if case .list(let elements) = value { elements } else { [value] }
                return all.map { (path, String(decoding: $0.encoded(), as: UTF8.self)) }
            }
        }
    }
}
