import ArgumentParser
import CommandSupport
import Glibc
import GroupService
import Hosting
import NIOPosix
import Runtime

/// `synod group`: members of groups for the programs beside it, in whatever language.
struct GroupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "synod group",
        abstract: "Make programs in any language members of groups.",
        discussion: """
            It runs beside the programs, which say over gRPC what they want to join. Whoever reaches the address can. The interface
            is group.proto and program.proto: see docs/guides/groups.md. synod group go-on NAME has a group that waits go on with those
            who are left.
            """)

    /// Members cut off whoever sends them much more.
    private static let messageLimits = 1 << 10...32 << 20

    @Option(help: "Where programs call: HOST:PORT.") var listen: HostAddress = "127.0.0.1:7100"
    @Option(help: "The largest request. Programs have to allow their library more than the default as well.")
    var maxMessageBytes = GroupServer.Options().maxMessageBytes

    @Option(help: "Where Prometheus reads /metrics: HOST:PORT.") var listenMetrics: HostAddress?

    func validate() throws {
        guard Self.messageLimits.contains(maxMessageBytes) else {
            let (low, high) = (Self.messageLimits.lowerBound, Self.messageLimits.upperBound)
            throw ValidationError("--max-message-bytes must be from \(low) to \(high)")
        }
    }

    func run() throws {
        // Before the first thread, which would not have the mask.
        let signals = Signals([SIGTERM, SIGINT])
        signal(SIGPIPE, SIG_IGN)
        var options = GroupServer.Options()
        options.maxMessageBytes = maxMessageBytes
        options.notice = { writeAll("synod group: \($0)\n", to: 2) }
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        let server: GroupServer
        do {
            server = try loop.makeFutureWithTask { [listen, options] in
                try await GroupServer.listen(at: listen, options: options)
            }.wait()
        } catch {
            writeAll("synod group: cannot listen on \(listen): \(reason(of: error))\n", to: 2)
            throw ExitCode(1)
        }
        var metrics: HostAddress?
        do { metrics = try listenMetrics.map { try GroupMetrics.serve(server, at: $0) } } catch {
            writeAll(
                "synod group: cannot listen on \(listenMetrics ?? listen): \(reason(of: error))\n", to: 2)
            throw ExitCode(1)
        }
        print("Serving groups on \(server.address)")
        if let metrics { print("Serving metrics on http://\(metrics)/metrics") }
        fflush(nil)
        _ = signals.wait()
        // Who asks again does not want to wait for members that cannot leave.
        signals.release()
        try loop.makeFutureWithTask { await server.stop() }.wait()
    }
}
