import Coordination
import NIOCore
import ZooKeeperDialect

/// Follows an Apache ZooKeeper ensemble through an `Observer`.
///
/// ZooKeeper has no fence, so the operator stops the followers. Once too few servers are left for a quorum, a round trip
/// to the leader shows that every committed transaction has arrived. The leader then steps down by itself.
final class ZooKeeperSource: SourceConnection {
    private let target: MigrationTarget
    private let observer: Observer
    /// Open connections to election ports, which end when their servers do.
    private var electionPorts: [String: PeerSocket] = [:]
    private var hasEverything: Bool = false
    private var hasLeaderGone: Bool = false

    init(_ target: MigrationTarget) throws {
        self.target = target
        observer = try Self.connect(to: target.record.source)
        guard observer.mirror.zxid >= target.position else {
            throw MigrationFailure(
                diverged: "the source is at zxid \(Self.text(observer.mirror.zxid)), behind the target at "
                    + Self.text(target.position))
        }
        _ = observer.mirror.takeTouched()
        try copy(try target.scan(observer.mirror.differences), isAtomic: target.record.phase != .loading)
        target.observe(sourcePosition: observer.mirror.zxid)
    }

    /// Only the leader listens on its quorum port.
    private static func connect(to source: MigrationSource) throws -> Observer {
        do { return try source.firstAvailable { try Observer($0, of: source) } } catch {
            throw MigrationFailure("found no leader of ZooKeeper (\(error))")
        }
    }

    private static func text(_ zxid: Int64) -> String { "0x" + String(zxid, radix: 16) }

    private func copy(_ changed: (paths: [[UInt8]], sessions: [SessionID]), isAtomic: Bool) throws {
        var copy = TreeCopy()
        for session in changed.sessions { observer.mirror.write(session, to: &copy) }
        for path in changed.paths {
            try observer.mirror.write(path, to: &copy)
            guard !isAtomic, copy.byteCount >= MigrationTarget.batchBytes else { continue }
            try target.apply(MigrationBatch([exchange(&copy, with: TreeCopy()).item], position: -1))
        }
        var batch = MigrationBatch([copy.item], position: observer.mirror.zxid)
        batch.endsLoading = !isAtomic
        try target.apply(batch)
    }

    private func flush() throws {
        if observer.mirror.zxid != target.position { try copy(observer.mirror.takeTouched(), isAtomic: true) }
    }

    /// Applies what arrives within the limit, and what follows it without a pause.
    private func receive(within limit: TimeAmount) throws {
        var (bytes, wait): (Int, TimeAmount) = (0, limit)
        let end: NIODeadline = .now() + limit + .milliseconds(20)
        while bytes < MigrationTarget.batchBytes, NIODeadline.now() < end,
            let size: Int = try observer.receive(within: wait)
        {
            (bytes, wait) = (bytes + size, .milliseconds(1))
        }
        try flush()
        if let zxid: Int64 = observer.proposed.take() { target.observe(sourcePosition: zxid) }
    }

    func follow() throws {
        (electionPorts, hasEverything) = ([:], false)
        try receive(within: .milliseconds(100))
    }

    /// Compares the store with a new snapshot. Both observers get the same transactions, so they can meet at one zxid.
    func verify() throws -> MigrationResult {
        let second: Observer = try Self.connect(to: target.record.source)
        while observer.mirror.zxid != second.mirror.zxid {
            try (observer.mirror.zxid < second.mirror.zxid ? observer : second).receive(
                within: .milliseconds(100))
        }
        try flush()
        _ = second.mirror.takeTouched()
        var differences = Differences()
        try target.scan { (reader: any OrderedReader) in
            let found: (paths: [[UInt8]], sessions: [SessionID]) = try second.mirror.differences(from: reader)
            for path in found.paths {
                let isOnTarget: Bool = try TreeReader(reader).node(at: path, withData: false) != nil
                differences.add(path, isOnSource: second.mirror.hasNode(at: path), isOnTarget: isOnTarget)
            }
            for session in found.sessions {
                differences.add(Array(session.hexadecimal.utf8), "the session differs")
            }
        }
        return differences.result(
            "\(second.mirror.nodeCount) znodes and \(counted(second.mirror.sessionCount, "session")) at zxid \(Self.text(target.position))"
        )
    }

    // MARK: The cutover

    func fence(attempt: UInt64) throws -> String? {
        let voters: Int = observer.mirror.voters.count
        guard voters > 1 else {
            throw MigrationFailure(
                "the ensemble's configuration names fewer than two voters; stop its clients and use --force")
        }
        let needed: Int = voters - voters / 2
        do {
            guard try stoppedVoters() >= needed else {
                hasEverything = false
                try receive(within: .milliseconds(2))
                return "stop \(needed) of ZooKeeper's \(voters) voting servers, but not the leader at "
                    + "\(observer.url.host):\(observer.url.port)"
            }
            observer.beginRoundTrip()
            while observer.unansweredRoundTrips > 0 { try observer.receive(within: .milliseconds(100)) }
            hasEverything = true
            try receive(within: .milliseconds(20))
            return "waiting for ZooKeeper's leader to step down"
        } catch is PeerSocket.Closed {
            guard hasEverything, try stoppedVoters() >= needed else {
                throw MigrationFailure("ZooKeeper's leader has gone before it confirmed its last transaction")
            }
            hasLeaderGone = true
            return nil
        }
    }

    /// Counts the servers whose machines refuse a connection. One that does not respond may still be voting.
    private func stoppedVoters() throws -> Int {
        var count: Int = 0
        for (host, port) in observer.mirror.voters where electionPorts["\(host):\(port)"]?.isOpen != true {
            // Only the leader's own entry can have a wildcard address.
            guard !["0.0.0.0", "::", "0:0:0:0:0:0:0:0"].contains(host) else { continue }
            do {
                let socket = try PeerSocket(
                    host: host, port: port, encryption: try target.record.source.encryption(for: observer.url)
                )
                // A server keeps the connection of a higher ID than its own.
                socket.send(ByteBuffer(integer: observer.id))
                socket.readInBackground()
                electionPorts["\(host):\(port)"] = socket
            } catch is PeerSocket.Refused { count += 1 } catch is MigrationFailure {}
        }
        return count
    }

    func drain() throws -> ClosingChanges {
        try flush()
        return try Self.closing(at: target.position, isComplete: hasLeaderGone)
    }

    /// Clients may have seen transactions that never arrived, and a server refuses those that are ahead of it. So an
    /// incomplete copy goes on in a later epoch.
    static func closing(at zxid: Int64, isComplete: Bool) throws -> ClosingChanges {
        var copy = TreeCopy()
        try copy.finish(zxid: isComplete ? zxid : (zxid >> 32 + 1) << 32)
        return ClosingChanges(items: [copy.item])
    }

    func release(attempt: UInt64, isLast: Bool) throws {}
}
