import ArgumentParser
import CommandSupport
import FileAccess
import Glibc
import NIOCore

/// `synod cluster`: several members on this machine, each a process of its own, for trying things out.
/// It restarts nothing, so that one can see what the others do when a member dies.
package struct Cluster: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "synod cluster",
        abstract: "Run a local test cluster, with one process for each member.",
        usage: "synod cluster [<options>] [-- <flags> ...]",
        discussion: """
            The members listen on 127.0.0.1, and each line of their output is prefixed with the member's \
            name. A member that exits is not restarted. Press Ctrl-C to stop the cluster.
            """)

    package init() {}

    @Option(help: "Number of members, from 1 to 9.") var size = 3
    @Option(
        help: """
            Client port of the first member. Each further member adds 10. A member uses the two ports after \
            its client port for peers and for Chubby.
            """
    )
    var basePort: UInt16 = 2379
    @Option(help: "Directory that holds the members' data directories.") var dataDir = "cluster.synod"
    @Argument(parsing: .postTerminator, help: "Flags after -- are passed to synod serve for every member.")
    var flags: [String] = []

    package func validate() throws {
        guard (1...9).contains(size) else { throw ValidationError("--size must be from 1 to 9.") }
        guard Int(basePort) + 10 * size < 65_536 else {
            throw ValidationError("--base-port must be at most \(65_535 - 10 * size) for this --size.")
        }
    }

    package func run() throws {
        let signals = Signals([SIGTERM, SIGINT, SIGHUP, SIGCHLD])
        if mkdir(dataDir, 0o700) != 0, errno != EEXIST {
            throw ValidationError("cannot create directory \(dataDir): \(String(cString: strerror(errno))).")
        }
        StandardStreams.useQueues()
        var children: [(name: String, pid: pid_t)] = []
        let outputs = PrefixedOutputs()
        for member in 0..<size {
            let name = "s\(member + 1)"
            children.append((name, try spawn(arguments(of: member, name: name), name: name, outputs)))
            let client = clientURL(member)
            say("\(name): clients \(client), peers \(peerURL(member)), pid \(children[member].pid)")
        }
        let endpoints = (0..<size).map { clientURL($0).dropFirst("http://".count) }.joined(separator: ",")
        say("Try: etcdctl --endpoints=\(endpoints) endpoint status -w table")
        outputs.start()
        let code = waitForAll(children, signals)
        outputs.finish()
        throw ExitCode(code)
    }

    private func say(_ line: String) { writeAll(line + "\n", to: 1) }

    private func clientURL(_ member: Int) -> String { "http://127.0.0.1:\(Int(basePort) + 10 * member)" }
    private func peerURL(_ member: Int) -> String { "http://127.0.0.1:\(Int(basePort) + 10 * member + 1)" }

    /// Whichever member leads is the cell's master, so each needs a port. Empty where it is taken, which is to stop nothing.
    private func cellAddress(_ member: Int) -> String {
        let port = Int(basePort) + 10 * member + 2
        let probe = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(probe) }
        var yes: Int32 = 1
        setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<Int32>.size))
        let address = port <= 65_535 ? try? SocketAddress(ipAddress: "127.0.0.1", port: port) : nil
        return address?.withSockAddr { bind(probe, $0, socklen_t($1)) } == 0 ? "127.0.0.1:\(port)" : ""
    }

    private func arguments(of member: Int, name: String) -> [String] {
        let members = (0..<size).map { "s\($0 + 1)=\(peerURL($0))" }.joined(separator: ",")
        return [
            "synod", "serve", "--name=\(name)", "--data-dir=\(dataDir)/\(name)",
            "--listen-client-urls=\(clientURL(member))", "--advertise-client-urls=\(clientURL(member))",
            "--listen-peer-urls=\(peerURL(member))", "--initial-advertise-peer-urls=\(peerURL(member))",
            "--initial-cluster=\(members)", "--initial-cluster-token=\(dataDir)",
            "--listen-chubby=\(cellAddress(member))",
        ] + flags
    }

    /// Starts this program again with other arguments, with the signals that are blocked here, and in a
    /// process group of its own, so that a terminal's interrupt reaches it only through us.
    private func spawn(_ arguments: [String], name: String, _ outputs: PrefixedOutputs) throws -> pid_t {
        guard let ends = outputs.add(prefix: "\(name) | ") else {
            throw ValidationError(
                "cannot create a pipe for the output of \(name): \(String(cString: strerror(errno))).")
        }
        defer { for end in [ends.output, ends.errors] { close(end) } }
        var request = SpawnRequest(arguments, executable: "/proc/self/exe")
        request.fileActions = [
            .duplicate(ends.output, as: STDOUT_FILENO), .duplicate(ends.errors, as: STDERR_FILENO),
        ]
        (request.unblocksSignals, request.leadsGroup) = (true, true)
        do { return try request.start() } catch {
            throw ValidationError("cannot start member \(name): \(error.reason).")
        }
    }

    /// A member that fails within it has not started, and the others would wait for it for ever.
    private static let startingTime = Duration.seconds(5)

    /// Passes signals on until every member has ended. The first that failed by itself gives the exit code.
    private func waitForAll(_ children: [(name: String, pid: pid_t)], _ signals: Signals) -> Int32 {
        var running = children
        var code: Int32 = 0
        var stopping = false
        let start = ContinuousClock.now
        while !running.isEmpty {
            let signal = signals.wait()
            if signal != SIGCHLD {
                stopping = true
                for child in running { kill(child.pid, signal == SIGHUP ? SIGTERM : signal) }
                continue
            }
            var status: Int32 = 0
            while case let pid = waitpid(-1, &status, WNOHANG), pid > 0 {
                guard let index = running.firstIndex(where: { $0.pid == pid }) else { continue }
                let child = running.remove(at: index)
                let killed = status & 0x7f
                let result = killed == 0 ? (status >> 8) & 0xff : 128 + killed
                if !stopping || result != 0 {
                    let how = killed == 0 ? "exited with code \(result)" : "was killed by signal \(killed)"
                    say("\(child.name) \(how); \(running.count) of \(children.count) members are running")
                }
                if code == 0, killed == 0 { code = result }
                guard !stopping, killed == 0, result != 0, ContinuousClock.now - start < Self.startingTime
                else { continue }
                say(
                    "\(child.name) could not start; stopping the cluster. "
                        + "If a port is in use, change --base-port"
                )
                stopping = true
                for child in running { kill(child.pid, SIGTERM) }
            }
        }
        return code
    }
}
