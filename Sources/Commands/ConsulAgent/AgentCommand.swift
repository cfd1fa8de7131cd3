import CommandSupport
import ConsulCLI
import ConsulDialect
import Glibc
import Listening
import NIOCore
import NIOHTTP1
import NIOPosix
import Runtime
import TextForms

/// `synod agent`: what Consul's clients find on a machine that keeps no data.
package enum AgentCommand {
    package static let abstract =
        "Run a Consul client agent that forwards requests to servers."

    /// Marks the requests that the agent sends to its own listener, which `http_config` does not restrict.
    private static let ownRequestHeader: (name: String, value: String) = (
        "X-Synod-Own-Request", String(UInt64.random(in: 0 ... .max), radix: 36)
    )

    private static let flags: [ServerFlag] = AgentPlan.flags + RelayLimits.agentFlags

    private static let details: String = """
        The agent serves the Consul HTTP API and DNS on this machine, registers the machine as \
        a node, and runs the node's health checks. It stores no data. See \
        docs/guides/consul-agents.md.
        """

    private static var help: String {
        let entries: [String] = flags.map { (flag: ServerFlag) -> String in
            let term: String = flag.kind == .bool ? "--\(flag.name)" : "--\(flag.name)=VALUE"
            let text: String = flag.standard.isEmpty ? flag.help : "\(flag.help) Default: \(flag.standard)."
            return "  \(term)\n" + HelpText.wrapped(text, indent: 6)
        }
        return """
            usage: synod agent --join=HOST[:PORT],... [flags]

            \(abstract)

            \(HelpText.wrapped(details))

            Flags:
            \(entries.joined(separator: "\n"))

            """
    }

    package static func run(_ arguments: [String]) -> Int32 {
        if let word = arguments.first, ["help", "-h", "-help", "--help"].contains(word) {
            print(help, terminator: "")
            return 0
        }
        do {
            let (given, words) = try GoSyntax.parseAll(arguments, flags: flags)
            let hostName = AgentSettings.Surroundings.system.hostName
            try run(try AgentPlan(VerbLine(given: given, words: words), hostName: hostName))
            return 0
        } catch {
            let failure = error as? UsageError
            writeAll("synod agent: \(failure?.message ?? reason(of: error))\n", to: 2)
            return failure?.exitCode ?? 1
        }
    }

    /// Returns when it is asked to end.
    ///
    /// - Parameter reloader: nil for an agent that has no configuration files.
    package static func run(_ plan: AgentPlan, reloader: ConfigurationReloader? = nil) throws {
        // Before the first thread, which would not have the mask.
        let signals = Signals([SIGTERM, SIGINT, SIGHUP])
        signal(SIGPIPE, SIG_IGN)
        var plan = plan
        if plan.address.isEmpty { plan.address = ownAddress(towards: plan.servers[0].url) ?? "127.0.0.1" }
        let notice: @Sendable (String) -> Void = try AgentFiles.logger(file: plan.logFile)
        for line: String in plan.notices { notice(line) }
        let loops = MultiThreadedEventLoopGroup.singleton
        reloader?.log(info: notice, warning: notice)
        let reload: ReloadHandler = { completion in
            if let reloader { return reloader.reload(completion: completion) }
            notice("reloaded nothing, because the agent has no configuration files")
            completion(nil)
        }
        let (choice, marks) = (ServerChoice(plan.servers, node: plan.node), marks(of: plan, reload: reload))
        let listening = plan
        let doors = try loops.any().makeFutureWithTask {
            // Each client has a connection to a server too.
            try await RelayLimits.install(listening.limits, descriptorsPerConnection: 2, log: notice)
            return try await listen(listening, choice, marks, on: loops)
        }.wait()
        guard let own = doors.clients.localAddresses.first else {
            throw UsageError(
                message: """
                    no HTTP listener is configured; set --listen, or ports.http in the configuration
                    """)
        }
        let host = own.ipAddress.map { ["0.0.0.0", "::"].contains($0) ? "127.0.0.1" : $0 } ?? "127.0.0.1"
        let address =
            own.pathname.map { "unix://\($0)" }
            ?? "\(host.contains(":") ? "[\(host)]" : host):\(own.port ?? 0)"
        var caller = try ConsulCaller(
            VerbLine(given: [("http-addr", address), ("token", plan.token)], words: []), environment: [:])
        caller.headers.append(ownRequestHeader)
        let api: LocalAgentAPI = LocalAgentAPI(
            listener: own, header: ownRequestHeader, query: [marks.own], defaultToken: plan.token)
        let node = AgentNode(plan, by: caller, as: marks, notice: notice) {
            guard let reloader else { return }
            let attempt: EventLoopPromise<Void> = loops.any().makePromise()
            reloader.register(through: api) { attempt.succeed() }
            try? attempt.futureResult.wait()
        }
        node.begin(choosingFrom: choice)
        let servers: String = plan.servers.map(\.url.text).joined(separator: ", ")
        print("Serving the Consul API on \(address), forwarding to \(servers)")
        fflush(nil)
        while signals.wait() == SIGHUP {
            notice("received SIGHUP")
            reload { _ in }
        }
        signal(SIGHUP, SIG_IGN)
        signals.release()
        Supervisor.tell(.stopping)
        node.leave()
        try loops.any().makeFutureWithTask {
            await doors.names?.close()
            await doors.clients.stop(grace: .seconds(1))
        }.wait()
    }

    private static func marks(of plan: AgentPlan, reload: @escaping ReloadHandler) -> RequestRelay.Marks {
        var headers = [(RemoteAgent.nodeHeader, plan.node)]
        if !plan.token.isEmpty { headers.append((RemoteAgent.tokenHeader, plan.token)) }
        return .init(headers: headers, token: plan.clientToken, scripts: plan.scripts, reload: reload)
    }

    private static func listen(
        _ plan: AgentPlan, _ choice: ServerChoice, _ marks: RequestRelay.Marks, on loops: any EventLoopGroup
    ) async throws -> (clients: ClientListener, names: NameListener?) {
        do {
            let clients = try await ClientListener.bind(
                to: try plan.clients.map { try $0.address }, group: loops
            ) {
                try $0.pipeline.syncOperations.configureHTTPServerPipeline(withErrorHandling: true)
                let relay = RequestRelay(choice, marks)
                try $0.pipeline.syncOperations.addHandler(relay)
                try plan.restrictions.apply(to: $0, before: relay, exemption: ownRequestHeader)
            }
            guard !plan.names.isEmpty else { return (clients, nil) }
            let servers: [SocketAddress?] = plan.servers.map { server in
                try? SocketAddress.makeAddressResolvingHost(server.url.host, port: Int(plan.namesPort))
            }
            let names = try await NameListener.listen(on: try plan.names.map { try $0.address }, loops) {
                let relay: NameRelay =
                    !plan.recursors.isEmpty && plan.dns.isForeign(query: $0)
                    ? NameRelay(recursors: plan.recursors, plan.dns)
                    : NameRelay(servers: choice.order.compactMap { place in servers[place] })
                return relay.ask($0, isWhole: $2, on: $1)
            }
            try await names.open()
            return (clients, names)
        } catch let error as ClientListener.ListenError {
            throw UsageError(message: "cannot listen on \(error.address): \(reason(of: error.cause))")
        }
    }

    /// From where a server is reached; no packet is sent for it.
    private static func ownAddress(towards url: ServerURL) -> String? {
        let channel = try? DatagramBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connect(host: url.host, port: Int(url.port)).wait()
        defer { channel?.close(promise: nil) }
        return channel?.localAddress?.ipAddress
    }
}
