import CommandSupport
import ConsulAgent
import ConsulDialect
import Coordination
import Endpoints
import Glibc
import NIOCore
import Runtime
import ServerConfiguration
import TLS
import TextForms

/// Consul's clients.
struct ConsulFrontend: Frontend {
    static var api: APIFlags? {
        APIFlags(name: "consul", listenFlags: ["listen-consul", "listen-consul-https", "listen-consul-dns"])
    }

    var addresses: [ServerURL] = []
    /// Whether an address that is taken stops the start: the standard one does not.
    let needsAddresses: Bool
    var secureAddresses: [ServerURL] = []
    var encryption: TLSSettings?
    /// For questions about names.
    var names: [ServerURL] = []
    let needsNames: Bool
    var servesConsole: Bool
    var server = ConsulSettings()
    var restrictions: HTTPRestrictions = HTTPRestrictions()
    /// Nil unless the server was started from Consul's configuration.
    var reloader: ConfigurationReloader?
    var agentSettings: LocalAgent.Settings = LocalAgent.Settings(node: "")
    /// Both are nil unless the server was started from Consul's configuration.
    private(set) var agentPort: AgentPort?
    private(set) var membership: ServerMembership?
    private(set) var info: @Sendable (String) -> Void = { _ in }

    var isWanted: Bool { needsAddresses && !addresses.isEmpty || !secureAddresses.isEmpty }

    init(_ values: FlagValues, _ context: inout FrontendContext) throws(UsageError) {
        needsAddresses = values.isGiven("listen-consul")
        if needsAddresses || context.personality == .synod {
            addresses = try ServerURL.httpAddresses(values.list("listen-consul"), "--listen-consul")
        }
        servesConsole = values.isTrue("consul-ui")
        needsNames = values.isGiven("listen-consul-dns")
        if needsNames || context.personality == .synod {
            names = try values.socketAddresses("listen-consul-dns")
        }
        try takeEncryption(values)
        if servesConsole, addresses.isEmpty, secureAddresses.isEmpty {
            context.notices.append("--consul-ui has no effect without a Consul HTTP or HTTPS listener")
        }
        server.requiresCertificates = addresses.isEmpty && encryption?.clientCertificates == .need
        server.datacenter = values["consul-datacenter"]
        guard !server.datacenter.isEmpty else {
            throw UsageError(message: "--consul-datacenter must not be empty")
        }
        server.access.isOn = values["consul-acl"] != "off"
        server.access.allowsByDefault = values["consul-acl"] != "deny"
        if encryption?.clientCertificates == .need, server.access.allowsByDefault,
            let url: ServerURL = addresses.first(where: { !$0.isOnThisMachineOnly })
        {
            throw UsageError(
                message:
                    "Consul's HTTPS port requires client certificates, but \(url.text) would admit clients without one; "
                    + "close it or bind it to loopback (--listen-consul, or ports.http and addresses.http), or "
                    + "enable ACLs with the default policy deny")
        }
        server.access.listsNeedRight = values.isTrue("consul-acl-key-lists")
        server.access.managementToken = Secrets.token(values["consul-acl-token"])
        guard server.access.isOn || server.access.managementToken.isEmpty else {
            throw UsageError(message: "--consul-acl-token needs --consul-acl=allow or --consul-acl=deny")
        }
        server.scripts =
            switch values["consul-script-checks"] {
            case "on": .all
            case "local": .fromFiles
            default: .none
            }
        for text in values.list("consul-recursors") where !text.isEmpty {
            server.nameServers.append(try Self.nameServer(text))
        }
        server.maxBodyBytes = try values.integer("consul-max-body-bytes", in: AgentSecurity.bodyBytesRange)
        server.stop = { kill(getpid(), SIGTERM) }
        server.requestLimits = try RequestLimits(values)
    }

    private static func nameServer(_ text: String) throws(UsageError) -> SocketAddress {
        guard let address: RecursorAddress = RecursorAddress(text) else {
            throw UsageError(message: "--consul-recursors: expected HOST or HOST:PORT, found \(text)")
        }
        do { return try address.resolve() } catch { throw UsageError(message: error.description) }
    }

    private mutating func takeEncryption(_ values: FlagValues) throws(UsageError) {
        secureAddresses = try values.socketAddresses("listen-consul-https")
        guard !secureAddresses.isEmpty else {
            let files = ["consul-ca-file", "consul-cert-file", "consul-key-file"]
            guard let flag = files.first(where: { !values[$0].isEmpty }) else { return }
            throw UsageError(
                message:
                    "--\(flag) is not enforced without an HTTPS listener; set --listen-consul-https or remove the flag"
            )
        }
        guard let identity = try EncryptionFlags.identity("consul-cert-file", "consul-key-file", values)
        else {
            throw UsageError(message: "--listen-consul-https needs --consul-cert-file and --consul-key-file")
        }
        let authorities = values["consul-ca-file"]
        var settings = TLSSettings(
            identity: identity, authorities: authorities.isEmpty ? nil : .init(path: authorities))
        settings.clientCertificates = authorities.isEmpty ? .none : .need
        settings.protocols = ["http/1.1"]
        try EncryptionFlags.applyVersionsAndCipherSuites(values, to: &settings)
        encryption = settings
    }

    mutating func fit(_ options: inout ServerOptions) {
        server.nodeName = options.name
        server.autopilot = { [control = options.control] in control.autopilot }
        (agentSettings.node, agentSettings.directory) = (options.name, options.dataDirectory)
        if server.requiresCertificates || server.access.isOn && !server.access.allowsByDefault {
            options.securedSpaces.append(.catalog)
        } else if server.access.isOn {
            options.partlySecuredSpaces.append(.catalog)
        }
        let file = options.dataDirectory + "/acl-bootstrap-reset"
        server.access.takeReset = { Self.takeReset(from: file) }
        // What a command says beside the value comes on top.
        options.limits.commandBytes = max(options.limits.commandBytes, 2 * server.maxBodyBytes)
    }

    mutating func use(_ port: AgentPort, _ membership: ServerMembership?, gossip: PoolSettings?) {
        // Callers on the server port would pass for holders of a client certificate.
        agentPort = server.requiresCertificates && !port.isProtected ? nil : port
        server.protectsServerPort = port.isProtected
        server.gossip = agentPort == nil ? nil : gossip.map(GossipPool.init)
        self.membership = membership
        guard let membership else { return }
        server.actions.leave = membership.leaveAndStop
        server.actions.join = { [pool = server.gossip] (address: String) in
            let invitation: AgentAction = membership.join(address)
            return pool?.join(address, orElse: invitation) ?? invitation
        }
    }

    var administrators: (any AdministratorCheck)? {
        server.access.isOn || server.requiresCertificates ? ConsulAdministrators(server) : nil
    }

    var accounts: (any AccountProvider)? { ConsulAccounts(server) }

    mutating func offer(_ console: any WebApplication) {
        if servesConsole { server.console = console }
    }

    mutating func use(_ authorizer: ClusterAuthorizer) { server.authorizer = authorizer }

    mutating func logEvents(to info: @escaping @Sendable (String) -> Void) {
        self.info = info
        server.log = info
        server.actions.reload = { [reloader] completion in
            if let reloader { return reloader.reload(completion: completion) }
            info("reloaded nothing, because the server was not started from Consul's configuration files")
            completion(nil)
        }
    }

    var reloadConfiguration: (@Sendable () -> Void)? {
        guard let reloader else { return nil }
        return { reloader.reload { _ in } }
    }

    func onLogged(_ record: LogRecord) {
        let level: LogReaders.Level =
            switch record.level {
            case .debug: .debug
            case .info: .info
            case .warning: .warning
            case .error, .fatal: .error
            }
        server.logReaders.tell(level) { ($0 ? LogForm.json : .console).line(record, at: Log.now) }
    }

    /// A file that an operator has put there, for one request.
    private static func takeReset(from path: String) -> UInt64? {
        guard let text = try? ProcessInput.contents(path) else { return nil }
        unlink(path)
        return UInt64(text.filter { !$0.isWhitespace })
    }

    func listen(
        on loops: any EventLoopGroup, notice: @escaping @Sendable (String) -> Void
    ) async throws -> any FrontDoor {
        reloader?.log(info: info, warning: notice)
        return try await ConsulListener.listen(self, on: loops, notice: notice)
    }
}
