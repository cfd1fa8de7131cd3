import CommandSupport
import ConsulCLI
import ConsulDialect
import NIOCore
import TLS

/// What an agent without data is to do.
package struct AgentPlan: Sendable {
    package static let flags: [ServerFlag] = [
        .option(
            "join", .text,
            """
            Servers to forward requests to, separated by commas. Each is HOST, HOST:PORT or \
            https://HOST:PORT. The default port is 8500, also for HTTPS. Required.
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
        .option("dns-port", .unsigned, "DNS port of the servers. Default: 8600."),
        .option(
            "token", .text,
            """
            ACL token with which the agent registers its node and sends heartbeats. It needs \
            node:write on the node.
            """),
        .option("client-token", .text, "ACL token for HTTP requests that have no token."),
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

    var servers: [ServerChoice.Server] = []
    var node = ""
    /// Empty until it is known from where members are reached.
    package var address = ""
    var clients: [ServerURL] = []
    package var names: [ServerURL] = []
    var namesPort: UInt16 = 8600
    var recursors: [SocketAddress] = []
    var dns: DNSSettings = DNSSettings()
    var datacenter: String?
    var nodeMeta: [String: String] = [:]
    var logFile: String?
    /// Warnings about keys that have no effect.
    var notices: [String] = []
    var token = ""
    /// Of clients that show none.
    var clientToken = ""
    package var scripts = ConsulSettings.Scripts.none
    package var restrictions: HTTPRestrictions = HTTPRestrictions()
    /// The values of the resource limit flags, by flag name.
    package var limits: [String: String] = [:]

    package init(_ line: VerbLine, hostName: String) throws(UsageError) {
        if !line.words.isEmpty {
            throw UsageError(
                message: "unexpected argument: expected only flags, as --NAME=VALUE", exitCode: 2)
        }
        func text(_ flag: String, _ standard: String) -> String { line.text(flag) ?? standard }
        try take(
            servers: text("join", "").split(separator: ",").map(trimmed), authorities: line.text("ca-file"))
        node = text("node", hostName)
        address = text("advertise", "")
        clients = try Self.addresses(text("listen", "127.0.0.1:8500"), "listen")
        names = try Self.addresses(text("listen-dns", "127.0.0.1:8600"), "listen-dns")
        guard let port = UInt16(text("dns-port", "8600")) else {
            throw UsageError(message: "--dns-port must be at most 65535")
        }
        namesPort = port
        token = text("token", "")
        clientToken = text("client-token", "")
        scripts = line.has("script-checks") ? .all : .none
        for flag in RelayLimits.agentFlags { limits[flag.name] = line.text(flag.name) }
    }

    /// As the files and flags say that start a Consul's agent.
    package init(_ configuration: AgentConfiguration, hostName: String) throws(UsageError) {
        let security = try AgentSecurity(configuration, isServer: false)
        let servers = (configuration.texts("retry_join") + configuration.texts("start_join")).map { text in
            // Behind it stands the port of gossip.
            text.split(separator: ":").count == 2 ? String(text.prefix { $0 != ":" }) : text
        }
        try take(servers: servers, security)
        node = configuration.text("node_name") ?? hostName
        let bound = configuration.text("bind_addr") ?? ""
        address = configuration.text("advertise_addr") ?? (bound == "0.0.0.0" ? "" : bound)
        clients = try ServerURL.httpAddresses(
            try security.listenAddresses("http", defaultPort: 8500), "client_addr")
        names = try Self.addresses(
            try security.listenAddresses("dns", defaultPort: 8600).joined(separator: ","), "client_addr")
        try refuseUnenforced(security)
        (recursors, dns) = (try configuration.recursors(), try configuration.dnsSettings())
        datacenter = configuration.nonEmptyText("datacenter")?.lowercased()
        nodeMeta = try configuration.nodeMeta()
        logFile = configuration.logFile
        notices = AgentKeys.notices(for: configuration, isServer: false)
        if names.contains(where: { $0.port != 8600 }) {
            notices.append(
                "ports.dns sets only this agent's listener; the servers must serve DNS on port 8600")
        }
        restrictions = security.restrictions
        limits["max-connections-per-address"] = try security.connectionsPerAddress()
        token =
            configuration.nonEmptyText(
                "acl.tokens.agent", "acl_agent_token", "acl.tokens.default", "acl_token") ?? ""
        clientToken = configuration.nonEmptyText("acl.tokens.default", "acl_token") ?? ""
        scripts =
            configuration.isTrue("enable_script_checks")
            ? .all : configuration.isTrue("enable_local_script_checks") ? .fromFiles : .none
    }

    private mutating func take(servers texts: [String], authorities: String?) throws(UsageError) {
        try take(servers: texts, scheme: "http", port: 8500) { () throws(TLSFailure) in
            try TLSCaller(authorities: authorities, certificate: nil, key: nil)
        }
    }

    /// - Parameters:
    ///   - scheme: applies to a server that is given without one, and `port` likewise.
    ///   - makeCaller: is called for each server that is reached over HTTPS.
    mutating func take(
        servers texts: [String], scheme: String, port: Int, makeCaller: () throws(TLSFailure) -> TLSCaller
    ) throws(UsageError) {
        guard !texts.isEmpty else {
            throw UsageError(
                message: """
                    no servers to forward requests to; set --join=10.0.0.1,10.0.0.2, or retry_join in the \
                    configuration
                    """)
        }
        for text in texts {
            var address = text.contains("://") ? text : "\(scheme)://\(text)"
            let host = address.drop { $0 != "/" }.dropFirst(2)
            if !host.contains(":") || host.hasSuffix("]") { address += ":\(port)" }
            let url = try ServerURL(address)
            var encryption: TLSCaller?
            if url.isEncrypted {
                do { encryption = try makeCaller() } catch {
                    throw UsageError(message: "\(error)")
                }
            }
            servers.append(.init(url: url, encryption: encryption))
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
