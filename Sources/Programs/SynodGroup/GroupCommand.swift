import ArgumentParser
import CommandBasics
import CommandSummaries
import FileAccess
import Glibc
import GroupService
import Hosting
import HostingTLS
import NIOCore
import NIOPosix

/// `synod group`: members of groups for the programs beside it, in whatever language.
struct GroupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "synod group",
        abstract: CommandSummary.group.abstract,
        usage: """
            synod group [<options>]
            synod group status [<group>] [--at <at>]
            synod group go-on <group> [--at <at>]
            synod group snapshot <path> [--full]
            """,
        discussion: """
            Programs in any language call the sidecar to join a group, multicast and take snapshots. The API \
            is defined in group.proto and program.proto; see docs/guides/groups.md. The gRPC port has no TLS \
            and no authentication, so use it only for programs on the same machine.

            SUBCOMMANDS:
              status    Show the members of a group, and which of them holds it up.
              go-on     Make a blocked group continue without its unreachable members.
              snapshot  Print the process and channel states of a program's snapshot.
            """)

    /// Members cut off whoever sends them much more.
    private static let messageLimits = 1 << 10...32 << 20
    /// Wakes the main thread. Unlike a second SIGTERM, it is ignored during a shutdown that has already begun.
    private static let endOfInput = SIGURG

    @Option(help: "Address (HOST:PORT) on which to serve the gRPC API.") var listen: HostAddress =
        "127.0.0.1:7100"
    @Option(
        help: """
            Maximum size of a gRPC message in bytes, from 1024 to 33554432. If you raise it, also raise the \
            limit in the programs' gRPC libraries.
            """)
    var maxMessageBytes = GroupServer.Options().maxMessageBytes

    @Option(help: "Address (HOST:PORT) on which to serve Prometheus metrics at /metrics. Off by default.")
    var listenMetrics: HostAddress?

    @Flag(help: "Shut down gracefully when standard input ends. Use this with a pipe from a parent process.")
    var exitOnEof = false

    @Option(
        help: """
            Directory in which groups keep their state, and programs their snapshots. Each gets a subdirectory. \
            By default, nothing is stored.
            """)
    var dataDir: String?

    @Option(help: "Certificate (PEM) for mutual TLS between members.") var peerCertFile: String?
    @Option(help: "Private key (PEM) of that certificate.") var peerKeyFile: String?
    @Option(help: "Certificate (PEM) of the CA that has signed the certificates of all members.")
    var peerTrustedCaFile: String?

    func validate() throws {
        guard [0, 3].contains([peerCertFile, peerKeyFile, peerTrustedCaFile].count { $0 != nil }) else {
            throw ValidationError(
                "--peer-cert-file, --peer-key-file and --peer-trusted-ca-file must be given together.")
        }
        guard dataDir != "" else { throw ValidationError("--data-dir must not be empty.") }
        guard Self.messageLimits.contains(maxMessageBytes) else {
            let (low, high) = (Self.messageLimits.lowerBound, Self.messageLimits.upperBound)
            throw ValidationError("--max-message-bytes must be from \(low) to \(high).")
        }
    }

    func run() throws {
        // Before the first thread, which would not have the mask.
        let signals = Signals([SIGTERM, SIGINT] + (exitOnEof ? [Self.endOfInput] : []))
        signal(SIGPIPE, SIG_IGN)
        StandardStreams.useQueues()
        var options = GroupServer.Options()
        (options.maxMessageBytes, options.dataDirectory) = (maxMessageBytes, dataDir)
        if let peerCertFile, let peerKeyFile, let peerTrustedCaFile {
            options.encryption = .mutual(
                certificate: peerCertFile, key: peerKeyFile, authority: peerTrustedCaFile)
            do { try options.encryption?.check() } catch {
                writeAll("synod group: \(error)\n", to: 2)
                throw ExitCode(1)
            }
        }
        options.notice = { writeAll("synod group: \(GroupStatus.printable($0))\n", to: 2) }
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        let server: GroupServer
        do {
            server = try loop.makeFutureWithTask { [listen, options] in
                try await GroupServer.listen(at: listen, options: options)
            }.wait()
        } catch {
            writeAll("synod group: cannot listen for gRPC on \(listen): \(reason(of: error))\n", to: 2)
            throw ExitCode(1)
        }
        var metrics: HostAddress?
        do { metrics = try listenMetrics.map { try GroupMetrics.serve(server, at: $0) } } catch {
            writeAll(
                "synod group: cannot listen for metrics on \(listenMetrics ?? listen): \(reason(of: error))\n",
                to: 2)
            throw ExitCode(1)
        }
        writeAll("Serving groups on \(server.address)\n", to: 1)
        if let metrics { writeAll("Serving metrics on http://\(metrics)/metrics\n", to: 1) }
        if exitOnEof { Self.terminateAtEndOfInput() }
        _ = signals.wait()
        // Who asks again does not want to wait for members that cannot leave.
        signals.release()
        try loop.makeFutureWithTask { await server.stop() }.wait()
    }

    /// Why an address could not be bound, in the system's words.
    private func reason(of error: any Error) -> String {
        (error as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(error)"
    }

    private static func terminateAtEndOfInput() {
        let reader = NIOThreadPool(numberOfThreads: 1)
        reader.start()
        reader.submit { _ in
            var buffer = [UInt8](repeating: 0, count: 4096)
            while case let count = read(0, &buffer, 4096), count > 0 || count < 0 && errno == EINTR {}
            kill(getpid(), endOfInput)
            reader.shutdownGracefully { _ in }
        }
    }
}
