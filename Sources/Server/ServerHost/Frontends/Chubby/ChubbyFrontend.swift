import Automata
import ChubbyDialect
import ChubbyProtocol
import CommandSupport
import Coordination
import Endpoints
import GRPC
import Listening
import NIOCore
import Runtime
import ServerConfiguration
import TLS

/// Chubby's clients.
struct ChubbyFrontend: Frontend {
    static var api: APIFlags? { APIFlags(name: "chubby", listenFlags: ["listen-chubby"]) }

    private(set) var addresses: [ServerURL] = []
    /// Whether an address that is taken stops the start: the standard one does not.
    let needsAddresses: Bool
    let advertised: String?
    private(set) var encryption: TLSSettings?
    private(set) var rules = CellRules()
    let lease: TimeSpan
    private var authorizer: ClusterAuthorizer = ClusterAuthorizer()
    private let metrics: CellMetrics = CellMetrics()
    private var info: @Sendable (String) -> Void = { _ in }

    var isWanted: Bool { needsAddresses && !addresses.isEmpty }

    init(_ values: FlagValues, _ context: inout FrontendContext) throws(UsageError) {
        needsAddresses = values.isGiven("listen-chubby")
        if needsAddresses || context.personality == .synod {
            addresses = try values.socketAddresses("listen-chubby")
        }
        advertised = values.nonemptyText("advertise-chubby").map { trimmed($0) }
        if let advertised, advertised.contains(",") || (try? ServerURL("http://" + advertised)) == nil {
            throw UsageError(message: "--advertise-chubby takes one HOST:PORT")
        }
        rules.name = values["chubby-cell"]
        guard CellPath.isName(rules.name.utf8), rules.name.utf8.count <= 253 else {
            throw UsageError(message: "--chubby-cell must be a name without a slash, found \"\(rules.name)\"")
        }
        rules.administrator = values["chubby-administrator"]
        rules.mostNodes = UInt64(try values.number("chubby-quota-nodes"))
        rules.mostBytes = UInt64(try values.number("chubby-quota-bytes"))
        guard let span = values.positiveDuration("chubby-lease"),
            (.seconds(1) ... .seconds(600)).contains(span)
        else {
            throw UsageError(message: "--chubby-lease must be from 1s to 10m")
        }
        lease = TimeSpan(nanoseconds: UInt64(TimeAmount(span).nanoseconds))
        let authorities = values["chubby-ca-file"]
        guard rules.administrator.isEmpty || !authorities.isEmpty else {
            throw UsageError(
                message: "--chubby-administrator needs --chubby-ca-file, because any client could claim that "
                    + "principal otherwise; set --chubby-ca-file, or remove --chubby-administrator")
        }
        if let identity = try EncryptionFlags.identity("chubby-cert-file", "chubby-key-file", values) {
            var settings = TLSSettings(
                identity: identity, authorities: authorities.isEmpty ? nil : .init(path: authorities))
            settings.clientCertificates = authorities.isEmpty ? .none : .need
            settings.protocols = ["h2", "http/1.1"]
            try EncryptionFlags.applyVersionsAndCipherSuites(values, to: &settings)
            encryption = settings
        } else if !authorities.isEmpty {
            throw UsageError(message: "--chubby-ca-file needs --chubby-cert-file and --chubby-key-file")
        }
    }

    mutating func fit(_ options: inout ServerOptions) {
        if administrators != nil { options.securedSpaces.append(.cell) }
        options.processMetrics = { [metrics, others = options.processMetrics] in others() + metrics.readings }
    }

    var administrators: (any AdministratorCheck)? {
        encryption?.clientCertificates == .need ? SecuredWithoutSecrets(api: "chubby") : nil
    }

    mutating func use(_ authorizer: ClusterAuthorizer) { self.authorizer = authorizer }

    mutating func logEvents(to info: @escaping @Sendable (String) -> Void) { self.info = info }

    func listen(on loops: any EventLoopGroup, notice: @escaping @Sendable (String) -> Void) async throws
        -> any FrontDoor
    {
        let desk = CellDesk(
            on: loops.next(), needsCertificates: encryption?.clientCertificates == .need,
            audit: authorizer.audit, traffic: authorizer.traffic, metrics: metrics)
        var server: GRPCServer?
        do {
            if !addresses.isEmpty {
                let encryption = try encryption.map { try TLSEncryption($0, notice: notice) }
                server = try await CellListener.bind(
                    to: try addresses.map { try $0.address }, for: desk, encryption: encryption)
            }
        } catch let error as ClientListener.ListenError {
            let failure = DoorError(
                audience: "Chubby clients", url: addresses[0], reason: reason(of: error.cause))
            guard !needsAddresses else { throw failure }
            notice(failure.warning(flag: "--listen-chubby"))
        }
        return ChubbyDoor(server: server, desk: desk, settings: self, notice: info)
    }
}

/// Where Chubby's clients come in.
private struct ChubbyDoor: FrontDoor {
    let server: GRPCServer?
    let desk: CellDesk
    let settings: ChubbyFrontend
    let notice: @Sendable (String) -> Void
    let host = ServerSlot<MasterHost>()

    var welcome: Welcome? {
        server?.localAddresses.first.map {
            Welcome(
                clients: "Chubby's clients", address: $0.hostAndPort,
                example: "synod chubby put /ls/local/greeting hello")
        }
    }

    func summaries(of service: any CoordinationService) -> [ListenerSummary] {
        ListenerSummary.rows(
            "chubby", server?.localAddresses, settings.encryption == nil ? .off : .on,
            settings.encryption?.clientCertificates == .need ? [ListenerSummary.certificate] : [])
    }

    var listeners: [ClientListener] { server.map { [$0.listener] } ?? [] }

    var waitsForCluster: Bool { true }

    func open(_ service: any CoordinationService, on _: any EventLoop) async throws {
        guard let server, let address = server.localAddresses.first else { return }
        let key = CellKey(.random(in: 0 ... .max), .random(in: 0 ... .max))
        var master = MasterSettings(member: service.status.memberID, key: key)
        (master.rules, master.shortestLease) = (settings.rules, settings.lease)
        master.authenticatesPrincipals = settings.encryption?.clientCertificates == .need
        // Clients try one member after the other where the master has no address that they could dial.
        master.address =
            settings.advertised ?? (["0.0.0.0", "::"].contains(address.ipAddress) ? "" : address.hostAndPort)
        host.open(
            try await desk.loop.submit { [master] in
                MasterHost(master, for: desk, of: service, notice: notice)
            }.get())
        try await server.accept()
    }

    func cellWaits() async -> CellWaits? {
        guard let host: MasterHost = host.serverIfOpen else { return nil }
        return try? await desk.loop.submit { host.waits }.get()
    }

    func restore(_ writes: [CellRestoration], for client: ClientLabel) async -> [CellRefusal?]? {
        let results: [EventLoopPromise<CellRefusal?>] = writes.map { _ in desk.loop.makePromise() }
        desk.loop.execute {
            for (write, result) in zip(writes, results) {
                desk.restore(write, for: client, answer: result.succeed)
            }
        }
        return try? await EventLoopFuture.whenAllSucceed(results.map(\.futureResult), on: desk.loop).get()
    }

    /// A session's stream would never end by itself, and every call of a cell may be sent again to the next master.
    func drain(limit: Duration) async {
        await stopMaster()
        await server?.drain(limit: limit)
    }

    func close() async {
        await stopMaster()
        await server?.stop(grace: .zero)
    }

    private func stopMaster() async {
        if let host = host.serverIfOpen { try? await desk.loop.submit { host.stop() }.get() }
    }
}
