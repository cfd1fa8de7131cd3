import Automata
import Coordination
import NIOCore
import Synchronization

/// Applies `AgentLiveness` to the catalog on one server. Thread-safe.
final class AgentMonitor: Sendable {
    private struct Scan {
        var isRunning: Bool = false
        var next: Instant = .zero
        /// The catalog's index of checks at the last scan. Nil until this server has scanned as leader.
        var index: Int64?
    }

    private static let scanInterval: TimeSpan = .seconds(5)

    private let liveness: Mutex<AgentLiveness> = Mutex(AgentLiveness())
    private let scan: Mutex<Scan> = Mutex(Scan())

    func onHeartbeat(of node: String) { liveness.withLock { $0.onHeartbeat(of: node) } }

    /// Call it a few times a second. Returns the commands to submit.
    func onTick(_ server: ConsulServer, _ status: ServiceStatus, at now: Instant, on loop: any EventLoop)
        -> [CatalogCommand]
    {
        // A leader that is cut off must not judge the agents, which may be cut off from it too.
        let isLeader: Bool = status.leaderID == status.memberID && status.reachesMajority
        let hasLeader: Bool = isLeader || status.leaderID != 0 && status.leaderID != status.memberID
        if isLeader {
            scanIfDue(server, at: now, on: loop)
        } else {
            scan.withLock { ($0.index, $0.next) = (nil, .zero) }
        }
        let verdicts: [AgentLiveness.Verdict] = liveness.withLock {
            $0.onTick(at: now, hasLeader: hasLeader, isLeader: isLeader)
        }
        guard !verdicts.isEmpty else { return [] }
        return
            (try? server.service.read { (view: any OrderedReader) in
                try verdicts.compactMap {
                    try command(for: $0, in: CatalogReader(view), log: server.settings.log)
                }
            }) ?? []
    }

    private func command(for verdict: AgentLiveness.Verdict, in reader: CatalogReader, log: (String) -> Void)
        throws -> CatalogCommand?
    {
        let node: String =
            switch verdict {
            case .failed(let node), .abandoned(let node): node
            }
        guard let check: CatalogCheck = try reader.registeredCheck(RemoteAgent.check, on: node),
            check.isOfOwningAgent,
            check.span == 0 || check.status == CatalogCheck.critical
        else {
            liveness.withLock { $0.forget(node) }
            return nil
        }
        guard check.status == CatalogCheck.critical else {
            log(
                "client agent \(node) has sent no heartbeat for \(AgentLiveness.timeout); marking its node as failed"
            )
            return .updateCheck(
                node: node, check: check.id, status: CatalogCheck.critical,
                output: "Agent not live or unreachable")
        }
        guard case .abandoned = verdict else {
            liveness.withLock { $0.onFailed(node) }
            return nil
        }
        log("client agent \(node) has been silent for 72 hours; removing its node")
        return .deregister(node: node, service: nil, check: nil)
    }

    /// Finds the nodes whose agents this server has never heard, such as those in a restored snapshot.
    private func scanIfDue(_ server: ConsulServer, at now: Instant, on loop: any EventLoop) {
        guard scan.withLock({ !$0.isRunning && $0.next <= now }),
            let index: Int64 = try? server.service.read({ try CatalogReader($0).checksIndex() })
        else { return }
        let isDue: Bool = scan.withLock { (scan: inout Scan) in
            scan.next = now + Self.scanInterval
            scan.isRunning = index > 0 && index != scan.index
            return scan.isRunning
        }
        guard isDue else { return }
        server.runIndexJob(on: loop) { (catalog: CatalogIndex, view: any OrderedReader) -> [(String, Bool)] in
            let seen = try SeenCatalog(view, for: nil, server.access, within: .unlimited)
            return try RemoteAgent.nodes(in: seen, using: catalog, besides: []).compactMap {
                (node: CatalogNode, check: CatalogCheck) in
                let isPassing: Bool = check.status != CatalogCheck.critical
                return check.isOfOwningAgent && (check.span == 0 || !isPassing) ? (node.name, isPassing) : nil
            }
        } completion: { [self] (found: [(String, Bool)]?) in
            liveness.withLock {
                for (node, isPassing) in found ?? [] { $0.onFound(node, isPassing: isPassing) }
            }
            scan.withLock { ($0.isRunning, $0.index) = (false, found == nil ? nil : index) }
        }
    }
}
