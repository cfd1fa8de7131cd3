import ArgumentParser
import ChubbyCLI
import ChubbyDialect
import CommandSupport
import FileAccess
import GRPC
import Glibc
import Listening
import NIOCore
import NIOPosix
import Runtime
import SynodClient

/// `synod proxy`: stands for many clients in a few sessions with a cell.
package struct ProxyCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "synod proxy",
        abstract: "Run a Chubby proxy that handles KeepAlives and cached reads.",
        usage: "synod proxy [<options>]",
        discussion: """
            The proxy shares one session with the master among all its clients, and forwards their \
            writes and lock requests. It opens up to 31 more sessions for concurrent writes. Its \
            port has no TLS and no authentication: every client acts \
            as the proxy's principal. The clients' sessions end when the proxy exits. See \
            docs/guides/chubby.md.
            """)

    @OptionGroup var options: CellOptions
    @Option(help: "Address on which to listen for clients, as HOST:PORT.")
    var listen: ListenAddress = "127.0.0.1:2391"
    @Option(help: ArgumentHelp(ResourceLimit.connections.help)) var maxConnections: String = "0"
    @Option(help: ArgumentHelp(ResourceLimit.connectionsPerAddress.help)) var maxConnectionsPerAddress:
        String = "0"
    @Option(help: ArgumentHelp(ResourceLimit.bufferedBytes.help)) var maxBufferedBytes: String = "0"
    @Option(help: ArgumentHelp(ResourceLimit.requestReadTimeout.help))
    var requestReadTimeout: String = ResourceLimit.requestReadTimeout.flag.standard
    @Option(help: ArgumentHelp(RelayLimits.metricsHelp)) var listenMetrics: String?

    package init() {}

    private var limitValues: [String: String] {
        [
            ResourceLimit.connections.rawValue: maxConnections,
            ResourceLimit.connectionsPerAddress.rawValue: maxConnectionsPerAddress,
            ResourceLimit.bufferedBytes.rawValue: maxBufferedBytes,
            ResourceLimit.requestReadTimeout.rawValue: requestReadTimeout,
            RelayLimits.metricsFlag: listenMetrics ?? "",
        ]
    }

    package func run() throws {
        // A proxy has nothing to reload, and service managers send this signal to ask for that.
        signal(SIGHUP, SIG_IGN)
        StandardStreams.useQueues()
        try CellOptions.interruptible("proxy") { [self] in
            try await RelayLimits.install(limitValues, descriptorsPerConnection: 1, hostNames: [listen.host])
            {
                writeAll("synod proxy: \($0)\n", to: 2)
            }
            let desk = CellDesk(
                on: MultiThreadedEventLoopGroup.singleton.next(), needsCertificates: false, isProxy: true)
            let server: GRPCServer
            do {
                let address = try SocketAddress.makeAddressResolvingHost(listen.host, port: listen.port)
                server = try await CellListener.bind(to: [address], for: desk, encryption: nil)
            } catch {
                throw UsageError(
                    message:
                        "cannot listen on \(listen): \(reason(of: (error as? ClientListener.ListenError)?.cause ?? error))"
                )
            }
            var cell = try await options.connect()
            writeAll("Serving /ls/\(cell.name) on \(server.localAddresses[0].hostAndPort)\n", to: 1)
            while true {
                let pool = SessionPool(first: cell) { try await options.connect() }
                try await CellProxy(of: pool, for: desk).serve { try await server.accept() }
                guard !Task.isCancelled else { return }
                writeAll(
                    "synod proxy: the session with the cell expired, which ended all client sessions; reconnecting\n",
                    to: 2)
                cell = try await reconnected()
            }
        }
    }

    private func reconnected() async throws -> Cell {
        while true {
            do { return try await options.connect() } catch let error as ClientError
                where error.code == .unavailable
            {}
        }
    }
}
