import CommandSupport
import ConsulDialect
import Coordination
import FoundationEssentials
import Glibc
import NIOCore
import NIOPosix
import Runtime
import Synchronization

/// `consul join` and `consul leave` on a server that runs from Consul's configuration. Thread-safe.
package final class ServerMembership: Sendable {
    private static let maxAddedURLs: Int = 64
    private static let maxClientAgents: Int = 1024
    /// An agent sends a heartbeat every two seconds, but to only one address of a DNS name.
    private static let clientAgentMemory: TimeAmount = .seconds(30)

    /// The member's data directory.
    private let directory: String
    private let scheme: String
    private let port: Int
    /// After these signals the server leaves its cluster before it stops.
    package let leaveSignals: [Int32]
    private let server: Mutex<Server?> = Mutex(nil)
    private let added: Mutex<[String]> = Mutex([])
    /// A server with a list of its own relies on that list.
    private let acceptsIntroductions: Bool
    private let isCheckingIntroduction: Atomic<Bool> = Atomic(false)
    /// When each was last heard, by the peer URL that a server at its address would have.
    private let clientAgents: Mutex<[String: NIODeadline]> = Mutex([:])
    /// `bootstrap_expect`, or 1 for `bootstrap`.
    package let bootstrapSize: Int?
    package let transition: PeerTransition

    init(
        directory: String, scheme: String, port: Int, leaveSignals: [Int32], acceptsIntroductions: Bool,
        bootstrapSize: Int?, transition: PeerTransition
    ) {
        (self.bootstrapSize, self.transition) = (bootstrapSize, transition)
        (self.directory, self.scheme, self.port, self.leaveSignals) = (directory, scheme, port, leaveSignals)
        self.acceptsIntroductions = acceptsIntroductions
    }

    package func use(_ running: Server) { server.withLock { $0 = running } }

    // MARK: Joining

    /// The peer URLs that `consul join` or client agents have named while the server looks for its cluster.
    package var addedURLs: [String] { added.withLock { $0 } }

    /// The peer URLs at which a client agent has said that it runs. A bootstrap does not wait for a server there.
    package var clientAgentURLs: [String] {
        clientAgents.withLock { agents in
            agents = agents.filter { .now() < $0.value + Self.clientAgentMemory }
            return agents.keys.sorted()
        }
    }

    func noteClientAgent(at address: String) {
        guard let host: String = (try? SocketAddress(ipAddress: address, port: port))?.ipAddress else {
            return
        }
        let url: String = url(of: host)
        clientAgents.withLock { if $0[url] != nil || $0.count < Self.maxClientAgents { $0[url] = .now() } }
    }

    /// A server without a cluster adds the address to those that it asks. A member invites the server at the address.
    package func join(_ address: String) -> AgentAction {
        let host: String = AgentConfiguration.host(ofJoinEntry: address)
        let url: String = url(of: host)
        return inBackground { [self] in
            guard let running: Server = server.withLock({ $0 }) else { return try add(host) }
            do { _ = try running.invite(url) } catch {
                throw UsageError(
                    message:
                        "cannot invite the server at \(url): \(reason(of: error)). To add a client agent, run consul join on its machine"
                )
            }
        }
    }

    /// Has the effect of `consul join` for the servers that a client agent names. It checks one list at a time, and
    /// drops the others, which their agents repeat.
    func introduce(_ hosts: [String]) {
        let (named, known): (ArraySlice<String>, [String]) = (hosts.prefix(Self.maxAddedURLs), addedURLs)
        let new: [String] = named.filter { !known.contains(url(of: $0)) }
        guard acceptsIntroductions, !new.isEmpty, !isCheckingIntroduction.exchange(true, ordering: .acquiring)
        else { return }
        NIOThreadPool.singleton.submit { [self] _ in
            for host: String in new where server.withLock({ $0 == nil }) { try? add(host) }
            isCheckingIntroduction.store(false, ordering: .releasing)
        }
    }

    /// Blocks. A bootstrap waits for every listed address, so a mistyped one must not get on the list.
    private func add(_ host: String) throws {
        let url: String = url(of: host)
        guard try Self.acceptsConnections(host, port: port) else {
            throw UsageError(message: "no server listens on \(url)")
        }
        added.withLock { if !$0.contains(url), $0.count < Self.maxAddedURLs { $0.append(url) } }
    }

    private func url(of host: String) -> String {
        ServerURL(scheme: scheme, host: host, port: UInt16(clamping: port)).text
    }

    private static func acceptsConnections(_ host: String, port: Int) throws -> Bool {
        let bootstrap: ClientBootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connectTimeout(.seconds(3))
        guard let channel = try? bootstrap.connect(host: host, port: port).wait() else { return false }
        channel.close(promise: nil)
        return true
    }

    // MARK: Leaving

    /// Leaves the cluster and stops the process.
    package var leaveAndStop: AgentAction {
        inBackground { [self] in
            let hasLeft: Bool
            do { hasLeft = try leave() } catch {
                throw UsageError(message: "this server cannot leave: \(error)")
            }
            // A member that has left is stopping already, and a second signal would kill it.
            if !hasLeft { kill(getpid(), SIGTERM) }
        }
    }

    /// Blocks, and returns whether the server has left. The last voter stays a member, because it has the only copy of
    /// the data.
    @discardableResult package func leave() throws -> Bool {
        guard let running: Server = server.withLock({ $0 }) else { return false }
        let status: ServiceStatus = running.status
        let others: [ServiceMember] = status.members.filter { $0.id != status.memberID }
        guard others.contains(where: { !$0.isLearner }) else { return false }
        try Data(others.flatMap(\.peerURLs).joined(separator: "\n").utf8).write(
            to: URL(filePath: Self.rejoinPath(directory)), options: .atomic)
        try running.leave()
        return true
    }

    private static func rejoinPath(_ directory: String) -> String { directory + "-rejoin" }
    private static func formerPath(_ directory: String) -> String { directory + ".left" }

    /// The peer URLs of the cluster that this server has once left; nil if it never has. Such a server must not
    /// bootstrap a cluster, because the one that it left goes on without it.
    static func formerPeers(directory: String) -> [String]? {
        guard MemberHistory.hasLeft(directory: directory) || access(formerPath(directory), F_OK) == 0 else {
            return nil
        }
        return ((try? ProcessInput.contents(rejoinPath(directory))) ?? "").split(separator: "\n").map(
            String.init)
    }

    /// Sets the data of a member that has left aside, so that the server joins as a new member. Returns a line for the log.
    package func prepareDirectory() throws(UsageError) -> String? {
        guard MemberHistory.hasLeft(directory: directory) else { return nil }
        let former: String = Self.formerPath(directory)
        try? FileManager.default.removeItem(atPath: former)
        guard rename(directory, former) == 0 else {
            throw UsageError(
                message: "cannot move \(directory) to \(former): \(String(cString: strerror(errno)))")
        }
        return
            "this server has left its cluster, and joins it again as a new member; its former data is in \(former)"
    }

    private func inBackground(_ job: @escaping @Sendable () throws -> Void) -> AgentAction {
        { (completion: @escaping @Sendable (String?) -> Void) in
            NIOThreadPool.singleton.submit { _ in
                do {
                    try job()
                    completion(nil)
                } catch { completion((error as? UsageError)?.message ?? "\(error)") }
            }
        }
    }
}
