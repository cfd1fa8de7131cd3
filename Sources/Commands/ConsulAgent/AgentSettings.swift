import CommandSupport
import ConsulCLI
import ConsulDialect

/// What the configuration of a Consul's server asks for, as flags of `synod serve`.
package struct AgentSettings {
    /// What lies around it. Tests bring their own.
    package struct Surroundings {
        package var hostName: String
        /// An empty directory for a server that keeps nothing.
        var temporaryDirectory: () throws(UsageError) -> String
    }

    package private(set) var flags: [String: String] = [:]
    package private(set) var notices: [String] = []
    package private(set) var ownTokens: [String: String] = [:]

    package private(set) var ownNode: NodeSettings = NodeSettings()

    package let security: AgentSecurity
    package let dns: DNSSettings

    private let configuration: AgentConfiguration

    package init(_ configuration: AgentConfiguration, _ surroundings: Surroundings) throws(UsageError) {
        self.configuration = configuration
        security = try AgentSecurity(configuration, isServer: true)
        dns = try configuration.dnsSettings()
        ownNode.meta = try configuration.nodeMeta()
        let isForTrying = configuration.isTrue("dev")
        try takeDirectory(isForTrying, surroundings)
        try takeClients()
        try takeMembers(surroundings)
        try takeAccess()
        try takeLimits()
        notices += AgentKeys.notices(for: configuration, isServer: true)
    }

    private func port(_ name: String, _ standard: Int) -> Int {
        configuration.text("ports.\(name)").flatMap { Int($0) } ?? standard
    }

    // MARK: Where it is

    private mutating func takeDirectory(
        _ isForTrying: Bool, _ surroundings: Surroundings
    ) throws(UsageError) {
        if let directory = configuration.text("data_dir"), !directory.isEmpty {
            // Beside what a Consul may have left there.
            flags["data-dir"] = directory + "/synod"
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
        let levels = [
            "trace": "debug", "debug": "debug", "info": "info", "warn": "warn", "err": "error",
            "error": "error",
        ]
        if let level = configuration.text("log_level") {
            flags["log-level"] = levels[level.lowercased()] ?? "info"
        }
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
        let addresses = try security.listenAddresses("https", defaultPort: -1)
        guard !addresses.isEmpty else {
            guard let setting = security.httpsVerificationSetting else { return }
            throw UsageError(
                message: "\(setting) is not enforced without an HTTPS listener; set ports.https, cert_file, "
                    + "key_file and ca_file, or remove the setting")
        }
        let tls = security.https
        guard tls.certFile != nil else {
            throw UsageError(message: "ports.https needs cert_file and key_file")
        }
        flags["listen-consul-https"] = addresses.joined(separator: ",")
        (flags["consul-cert-file"], flags["consul-key-file"]) = (tls.certFile, tls.keyFile)
        guard tls.verifiesIncoming else { return }
        guard let caFile = tls.caFile else {
            throw UsageError(message: "verify_incoming: ca_file is required to verify client certificates")
        }
        flags["consul-ca-file"] = caFile
    }

    private mutating func takeLimits() throws(UsageError) {
        flags["max-connections-per-address"] = try security.connectionsPerAddress()
        let bodyBytes = try security.bodyBytes()
        if bodyBytes != AgentSecurity.defaultBodyBytes { flags["consul-max-body-bytes"] = "\(bodyBytes)" }
    }

    // MARK: The other servers

    private static let joinRemedy: String =
        "set advertise_addr or bind_addr, or list all servers on every server with the same spelling"

    /// As the configuration names them, without a port.
    private var servers: [String] {
        (configuration.texts("retry_join") + configuration.texts("start_join")).reduce(into: []) {
            found, text in
            let isNumber = text.split(separator: ":").count == 2
            let host = isNumber ? String(text.prefix { $0 != ":" }) : text
            if !found.contains(host) { found.append(host) }
        }
    }

    private mutating func takeMembers(_ surroundings: Surroundings) throws(UsageError) {
        let node = configuration.text("node_name") ?? surroundings.hostName
        let port = port("server", 8300)
        let expected = configuration.text("bootstrap_expect").flatMap { Int($0) } ?? 1
        let bound = configuration.text("bind_addr") ?? "0.0.0.0"
        let advertised = configuration.text("advertise_addr") ?? bound
        if !["", "0.0.0.0", "::", "[::]"].contains(advertised) {
            ownNode.address = ServerURL.unbracketed(advertised)
        }
        func isOwn(_ server: String) -> Bool {
            [advertised, node, "127.0.0.1", "localhost"].contains(server)
                || server.prefix { $0 != "." } == node
        }
        let isListed: Bool =
            servers.count == 1
            ? isOwn(servers[0])
            : servers.contains { $0 == advertised || $0 == node || $0.prefix { $0 != "." } == node }
        let listsAllServers: Bool = isListed && servers.count >= expected
        if !listsAllServers, !servers.isEmpty || expected > 1,
            !["0.0.0.0", "::", "[::]"].contains(advertised)
        {
            return try takeJoin(node: node, bound: bound, advertised: advertised, port: port)
        }
        if servers.count == 1, !isOwn(servers[0]) {
            throw UsageError(
                message:
                    "retry_join lists only \(servers[0]), but this server is \(node) at \(advertised); "
                    + Self.joinRemedy)
        }
        guard servers.count > 1 || expected > 1 else {
            flags["name"] = node
            // A single server listens for peers on loopback, and uses TLS only if it must verify them.
            let isEncrypted = peerVerificationSetting == nil ? false : try takePeerEncryption()
            let url = "http\(isEncrypted ? "s" : "")://127.0.0.1:\(port)"
            for flag in ["listen-peer-urls", "initial-advertise-peer-urls"] { flags[flag] = url }
            flags["initial-cluster"] = "\(node)=\(url)"
            return
        }
        guard servers.count >= expected else {
            throw UsageError(
                message:
                    "bootstrap_expect is \(expected), but retry_join lists only \(servers.count); "
                    + Self.joinRemedy)
        }
        guard
            let own = servers.first(where: {
                $0 == advertised || $0 == node || $0.prefix { $0 != "." } == node
            })
        else {
            throw UsageError(
                message:
                    "retry_join does not list this server, which is \(node) at \(advertised); "
                    + Self.joinRemedy)
        }
        let isEncrypted = try takePeerEncryption()
        func url(_ host: String) -> String {
            "http\(isEncrypted ? "s" : "")://\(host.contains(":") ? "[\(host)]" : host):\(port)"
        }
        /// Of a host's name its first part is the node's.
        func name(_ host: String) -> String {
            host.contains(where: \.isLetter) && !host.contains(":") ? String(host.prefix { $0 != "." }) : host
        }
        flags["name"] = name(own)
        flags["listen-peer-urls"] = url(bound)
        flags["initial-advertise-peer-urls"] = url(own)
        flags["initial-cluster"] = servers.map { "\(name($0))=\(url($0))" }.joined(separator: ",")
        if name(own) != node {
            notices.append("using the node name \(name(own)) from retry_join instead of \(node)")
        }
    }

    /// For a list that does not name the initial members: it has only other servers, or one DNS name for all.
    private mutating func takeJoin(node: String, bound: String, advertised: String, port: Int)
        throws(UsageError)
    {
        let scheme: String = try takePeerEncryption() ? "https" : "http"
        func url(_ address: String) -> String {
            let host: String = ServerURL.unbracketed(address)
            return "\(scheme)://\(host.contains(":") ? "[\(host)]" : host):\(port)"
        }
        flags["name"] = node
        flags["listen-peer-urls"] = url(bound)
        flags["initial-advertise-peer-urls"] = url(advertised)
        flags["join"] = servers.map(url).joined(separator: ",")
        flags["bootstrap-expect"] = configuration.text("bootstrap_expect")
    }

    /// The first setting that requires servers to verify each other's certificates; nil if there is none.
    private var peerVerificationSetting: String? {
        security.internalRPC.verifiesIncoming ? "verify_incoming" : security.outgoingTLSSetting
    }

    /// Returns whether the servers use TLS between each other.
    private mutating func takePeerEncryption() throws(UsageError) -> Bool {
        let tls = security.internalRPC
        if let setting = peerVerificationSetting ?? (security.hasGossipKey ? "encrypt" : nil),
            tls.certFile == nil || tls.caFile == nil
        {
            throw UsageError(
                message: "\(setting): servers protect their traffic with mutual TLS only; "
                    + "set cert_file, key_file and ca_file")
        }
        guard tls.certFile != nil else { return false }
        (flags["peer-cert-file"], flags["peer-key-file"]) = (tls.certFile, tls.keyFile)
        flags["peer-trusted-ca-file"] = tls.caFile
        flags["peer-cert-allowed-hostname"] = security.serverName
        // That name proves the server's role, and `consul tls cert create` does not add the server's address.
        if security.serverName != nil { flags["peer-skip-client-san-verification"] = "true" }
        return true
    }

    // MARK: Rights and registrations

    private mutating func takeAccess() throws(UsageError) {
        let policy = configuration.nonEmptyText("acl.default_policy", "acl_default_policy") ?? "allow"
        guard configuration.isTrue("acl.enabled") || configuration.nonEmptyText("acl_datacenter") != nil
        else {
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
        for name in ["agent", "agent_recovery", "replication", "config_file_service_registration"] {
            ownTokens[name] = configuration.text("acl.tokens.\(name)")
        }
        ownTokens["default"] = configuration.nonEmptyText("acl.tokens.default", "acl_token")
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
