import CommandSupport
import ConsulCLI
import ConsulDialect
import FoundationEssentials
import Glibc
import NIOCore
import TLS
import TextForms

/// The settings of a client agent.
package struct AgentPlan: Sendable {
    package static let flags: [ServerFlag] = [
        .option(
            "join", .text,
            """
            Servers to forward requests to, separated by commas. Each is HOST, HOST:PORT or \
            https://HOST:PORT. The default port is 8500, also for HTTPS. Required.
            """),
        .option(
            "data-dir", .text,
            """
            Directory in which the agent keeps its services and checks. Without it, the agent reads them \
            from the catalog at startup, and its node stays in the catalog when it stops.
            """),
        .option("node", .text, "Name of this node in the catalog. Default: the host name."),
        .option(
            "advertise", .text,
            """
            Address of this node in the catalog. Default: the local address that reaches the first \
            server.
            """),
        .option(
            "listen", .text,
            """
            Addresses for the HTTP API, as IP:PORT separated by commas. Default: 127.0.0.1:8500.
            """),
        .option(
            "listen-dns", .text,
            """
            Addresses for DNS, as IP:PORT separated by commas. An empty value disables DNS. \
            Default: 127.0.0.1:8600.
            """),
        .option(
            "token", .text,
            """
            ACL token with which the agent registers its node and sends heartbeats. It needs \
            node:write on the node.
            """),
        .option("client-token", .text, "ACL token for DNS, and for HTTP requests that have no token."),
        .option(
            "ca-file", .text,
            """
            CA certificate (PEM) that verifies HTTPS servers. Default: the system's trust store.
            """),
        .option(
            "script-checks", .bool,
            """
            Allow script checks. Every client that may register a check can then run commands as \
            the agent's user.
            """),
    ]

    let routing: ServerRouting
    /// The routes to each server that the agent starts with.
    var servers: [[ServerRoute]] = []
    var localSettings: LocalAgent.Settings
    var nodeID: String?
    /// Empty until it is known from where members are reached.
    package var address = ""
    var clients: [ServerURL] = []
    var secureClients: [ServerURL] = []
    var https: TLSSettings?
    /// Replaces `https` if the certificate comes from the servers.
    var autoEncrypt: AutoEncryptCertificate.Settings?
    /// The greatest ages of the last known responses that are served without a server. Nil turns a cache off.
    var httpCacheAge: TimeAmount? = ResponseCache.defaultMaxAge
    var dnsCacheAge: TimeAmount? = ResponseCache.defaultMaxAge
    package var names: [ServerURL] = []
    var recursors: [RecursorAddress] = []
    /// Nil for those of the servers.
    var dns: DNSSettings?
    var datacenter: String?
    var nodeMeta: [String: String] = [:]
    var log = AgentLog.Settings()
    /// Warnings about keys that have no effect.
    var notices: [String] = []
    /// By their keys below `acl.tokens`.
    var tokens: [String: String] = [:]
    var acl = TokenResolver.Settings()
    var leaveSignals: [Int32] = [SIGTERM, SIGINT]
    var maxBodyBytes: Int = AgentSecurity.defaultBodyBytes
    /// Without a limit of its own, the agent leaves the size of forwarded requests to the servers.
    var limitsForwardedBodies: Bool = false
    package var restrictions = HTTPRestrictions()
    /// The values of the resource limit flags, by flag name.
    package var limits: [String: String] = [:]

    var node: String { localSettings.node }
    var dataDirectory: String? { localSettings.directory }
    package var scripts: ScriptPolicy { localSettings.scripts }

    var ports: (http: Int, https: Int, dns: Int) {
        func port(_ urls: [ServerURL]) -> Int {
            urls.first { $0.socketPath == nil }.map { Int($0.port) } ?? -1
        }
        return (port(clients), port(secureClients), port(names))
    }

    package init(_ line: VerbLine, hostName: String) throws(UsageError) {
        if !line.words.isEmpty {
            throw UsageError(
                message: "unexpected argument: expected only flags, as --NAME=VALUE", exitCode: 2)
        }
        func text(_ flag: String, _ standard: String) -> String { line.text(flag) ?? standard }
        routing = try ServerRouting(caFile: line.text("ca-file"))
        localSettings = LocalAgent.Settings(node: text("node", hostName))
        localSettings.directory = line.text("data-dir").flatMap { $0.isEmpty ? nil : $0 }
        localSettings.scripts = line.isTrue("script-checks") ? .all : .none
        servers = try SettingList.items(text("join", "")).map(routing.routes(to:))
        guard !servers.isEmpty else {
            throw UsageError(message: "no servers to forward requests to; set --join=10.0.0.1,10.0.0.2")
        }
        address = text("advertise", "")
        clients = try Self.addresses(text("listen", "127.0.0.1:8500"), "listen")
        guard !clients.isEmpty else {
            throw UsageError(message: "no HTTP listener is configured; set --listen")
        }
        names = try Self.addresses(text("listen-dns", "127.0.0.1:8600"), "listen-dns")
        tokens = ["agent": text("token", ""), "default": text("client-token", "")]
        acl.expectsACLs = tokens.values.contains { !$0.isEmpty }
        for flag in RelayLimits.agentFlags { limits[flag.name] = line.text(flag.name) }
        try validateHeaderValues()
    }

    /// As the files and flags say that start a Consul's agent.
    package init(_ configuration: AgentConfiguration, hostName: String) throws(UsageError) {
        let security = try AgentSecurity(configuration, isServer: false)
        routing = try ServerRouting(security, serverPort: try configuration.serverPort())
        localSettings = configuration.localSettings(node: configuration.nonEmptyText("node_name") ?? hostName)
        for routes: [ServerRoute] in try configuration.joinEntries.map(routing.routes(to:))
        where !servers.contains(where: { $0[0].text == routes[0].text }) {
            servers.append(routes)
        }
        nodeID = configuration.nonEmptyText("node_id")?.lowercased()
        guard nodeID.map({ UUID(uuidString: $0) != nil }) ?? true else {
            throw UsageError(message: "node_id must be a UUID")
        }
        let named: String = ServerURL.unbracketed(
            configuration.nonEmptyText("advertise_addr", "bind_addr") ?? "")
        address = ["0.0.0.0", "::"].contains(named) ? "" : named
        clients = try ServerURL.httpAddresses(
            try security.listenAddresses("http", defaultPort: 8500), "client_addr")
        secureClients = try Self.addresses(
            try security.httpsAddresses().joined(separator: ","), "client_addr")
        https = secureClients.isEmpty ? nil : try security.tlsSettings(security.https)
        https?.protocols = ["http/1.1"]
        names = try Self.addresses(
            try security.listenAddresses("dns", defaultPort: 8600).joined(separator: ","), "client_addr")
        recursors = try configuration.recursors()
        let hasDNSSettings: Bool = ["dns_config", "domain", "alt_domain"].contains {
            !configuration.values($0).isEmpty
        }
        dns = hasDNSSettings ? try configuration.dnsSettings() : nil
        datacenter = configuration.nonEmptyText("datacenter")?.lowercased()
        nodeMeta = try configuration.nodeMeta()
        log = AgentLog.Settings(
            file: configuration.logFile, level: configuration.logLevel ?? "info",
            isJSON: configuration.isTrue("log_json"))
        notices =
            AgentKeys.notices(for: configuration, isServer: false) + configuration.tokenNotices
            + AgentConfiguration.certificateFileNotices
        notices += [security.keyNotice].compactMap(\.self)
        restrictions = security.restrictions
        limits["max-connections-per-address"] = try security.connectionsPerAddress()
        maxBodyBytes = try security.bodyBytes()
        limitsForwardedBodies = maxBodyBytes != AgentSecurity.defaultBodyBytes
        (tokens, acl) = (configuration.tokens, try configuration.tokenResolution())
        leaveSignals = configuration.leaveSignals(isServer: false)
        if security.https.certFile == nil, let tls: TLSSettings = https.take() {
            autoEncrypt = try AutoEncryptCertificate.Settings(
                configuration, directory: dataDirectory, tls: tls)
        } else if !AutoEncryptCertificate.Settings.configuredHosts(configuration).isEmpty {
            notices.append(
                "auto_encrypt.dns_san and ip_san have no effect without ports.https, or with cert_file")
        }
        readCacheSettings(configuration)
        try validateHeaderValues()
    }

    private mutating func readCacheSettings(_ configuration: AgentConfiguration) {
        func isOff(_ key: String) -> Bool { configuration.text(key) == "false" || acl.downPolicy == .deny }
        let ages: [Int64] = ["dns_config.max_stale", "dns_config.cache_max_age"].compactMap {
            configuration.text($0).flatMap(GoDuration.nanoseconds)
        }
        if let age: Int64 = ages.filter({ $0 > 0 }).min() { dnsCacheAge = .nanoseconds(age) }
        if isOff("dns_config.use_cache") || isOff("dns_config.allow_stale") { dnsCacheAge = nil }
        if isOff("http_config.use_cache") { httpCacheAge = nil }
    }

    /// The node name and the tokens go into the headers of every request.
    private func validateHeaderValues() throws(UsageError) {
        func isPrintable(_ text: String) -> Bool { text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F } }
        guard !node.isEmpty, node.utf8.count <= 255, isPrintable(node) else {
            throw UsageError(message: "the node name must have 1 to 255 bytes and no control characters")
        }
        guard tokens.values.allSatisfy(isPrintable) else {
            throw UsageError(message: "an ACL token must have no control characters")
        }
    }

    private static func addresses(_ text: String, _ flag: String) throws(UsageError) -> [ServerURL] {
        var urls: [ServerURL] = []
        for piece in text.split(separator: ",") {
            let url = try ServerURL("http://" + trimmed(piece))
            guard url.canBeBound else {
                throw UsageError(message: "\(flag): expected an IP address (\(piece))")
            }
            urls.append(url)
        }
        return urls
    }
}
