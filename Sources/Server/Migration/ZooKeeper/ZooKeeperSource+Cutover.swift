import CommandSupport
import Coordination
import NIOCore
import ZooKeeperDialect

// Once a majority of ZooKeeper's servers is fenced, the last transactions come from their logs. No leader is needed.
extension ZooKeeperSource {
    func prepare() throws -> MigrationPlanner.Outcome {
        let observer: Observer = try connected()
        var ensemble: SourceEnsemble = observer.ensemble
        guard ensemble.voters.count > 1 else {
            return .refused(
                "the ensemble's configuration names fewer than two voters; stop its clients and use --force")
        }
        if target.record.ensemble.servers.contains(where: { $0.agent.isPresent && $0.agent.waitsForOperator })
        {
            ensemble.spared = observer.leaderName(in: ensemble)
        }
        try target.describe(ensemble)
        return FenceProof(target.record).obstacleToZooKeeperFence.map { .pending($0) } ?? .done
    }

    func fence(attempt: UInt64) throws -> MigrationPlanner.Outcome {
        let proof = FenceProof(target.record)
        let verdict: FenceProof.Verdict<FenceProof.LogEnd> = proof.zooKeeperLogEnd()
        switch verdict {
        case .proven(let end):
            closing = try closing(with: end)
            if closing == nil { return .refused("ZooKeeper's configuration has changed during the cutover") }
        case .pending:
            if proof.mayStopZooKeeperLeader { try target.propose(MigrationCommand(.describe)) }
            try keepFollowing()
        case .failed: break
        }
        return MigrationPlanner.Outcome(verdict)
    }

    /// Keeps the tail short while the operator stops servers. The proof does not rely on it.
    private func keepFollowing() throws {
        guard observer != nil else {
            // Connecting can take seconds, which only a cutover that waits for the operator has.
            if !target.record.ensemble.spared.isEmpty, reconnections.isDue(),
                let opened: Observer = try? Self.connect(to: target.record.source, quorum),
                opened.ensemble.voters.map(\.name) == target.record.ensemble.voters.map(\.name)
            {
                try adopt(opened)
            }
            return pause(.milliseconds(20))
        }
        do { try receive(within: .milliseconds(10)) } catch is PeerSocket.Closed {
            observer = nil
            _ = reconnections.isDue()
        }
    }

    /// The tail may hold uncommitted transactions, so it takes effect only together with the end of the migration. Nil if it
    /// changes the servers, whose fence would then prove nothing.
    private func closing(with end: FenceProof.LogEnd) throws -> ClosingChanges? {
        var copy = TreeCopy()
        var zxid: Int64 = target.position
        if !end.tail.isEmpty {
            var mirror: ApacheMirror =
                try observer.take()?.mirror ?? target.scan { try ApacheMirror($0, zxid: zxid) }
            try mirror.apply(tail: end.tail)
            let changed: (paths: [[UInt8]], sessions: [SessionID]) = mirror.takeTouched()
            guard !changed.paths.contains(ApacheMirror.configurationPath) else { return nil }
            for session in changed.sessions { mirror.write(session, to: &copy) }
            for path in changed.paths { try mirror.write(path, to: &copy) }
            zxid = mirror.zxid
        }
        guard zxid >= end.last else {
            throw MigrationFailure("the log of a fenced server ends before its last zxid")
        }
        try copy.finish(zxid: max(zxid, Int64(end.epoch) << 32))
        return ClosingChanges(items: [copy.item], position: zxid)
    }

    func drain() throws -> ClosingChanges {
        try closing.take() ?? Self.closingWithoutLogs(at: target.position)
    }

    /// Clients may have seen transactions that never arrived, and a server refuses those that are ahead of it. So an
    /// incomplete copy goes on in a later epoch.
    static func closingWithoutLogs(at zxid: Int64) throws -> ClosingChanges {
        var copy = TreeCopy()
        try copy.finish(zxid: (zxid >> 32 + 1) << 32)
        return ClosingChanges(items: [copy.item])
    }
}

extension Observer {
    private static let wildcards: [String] = ["0.0.0.0:", "[::]:", "[0:0:0:0:0:0:0:0]:"]

    /// Only the leader's own entry can have a wildcard address, which this replaces.
    var ensemble: SourceEnsemble {
        var ensemble: SourceEnsemble = mirror.ensemble
        for (index, server) in ensemble.servers.enumerated() {
            guard let wildcard: String = Self.wildcards.first(where: server.address.hasPrefix) else {
                continue
            }
            let host: String = url.host.contains(":") ? "[\(url.host)]" : url.host
            ensemble.servers[index].address = host + ":" + server.address.dropFirst(wildcard.count)
        }
        return ensemble
    }

    /// Only advice for the operator depends on it, so the first voter does if no address matches.
    fileprivate func leaderName(in ensemble: SourceEnsemble) -> String {
        func resolved(_ host: String) -> String? {
            (try? SocketAddress.makeAddressResolvingHost(host, port: 0))?.ipAddress
        }
        let onHost: [SourceServer] = ensemble.voters.filter {
            (try? ServerURL("http://" + $0.address)).map { resolved($0.host) == resolved(url.host) } == true
        }
        let named: String? = mirror.serverNames(quorumPort: Int(url.port)).first { name in
            onHost.contains { $0.name == name }
        }
        return named ?? (onHost + ensemble.voters)[0].name
    }
}
