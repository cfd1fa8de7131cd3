import Coordination
import NIOCore
import ZooKeeperDialect

/// Follows an Apache ZooKeeper ensemble through an `Observer`.
final class ZooKeeperSource: SourceConnection {
    let target: MigrationTarget
    let quorum: SourceQuorum
    /// Its mirror matches the store. A cutover goes on without it.
    var observer: Observer?
    var reconnections = Interval(.seconds(2))
    private var descriptions = Interval(.seconds(1))
    /// What the last successful fence has found.
    var closing: ClosingChanges?

    init(_ target: MigrationTarget, _ quorum: SourceQuorum) { (self.target, self.quorum) = (target, quorum) }

    func connected() throws -> Observer {
        try observer ?? adopt(Self.connect(to: target.record.source, quorum))
    }

    /// Makes the store match a new observer.
    @discardableResult
    func adopt(_ opened: Observer) throws -> Observer {
        guard opened.mirror.zxid >= target.position else {
            throw MigrationFailure(
                diverged: "the source is at zxid \(Self.text(opened.mirror.zxid)), behind the target at "
                    + Self.text(target.position))
        }
        _ = opened.mirror.takeTouched()
        try copy(
            try target.scan(opened.mirror.differences), from: opened,
            isAtomic: target.record.phase != .loading)
        target.observe(sourcePosition: opened.mirror.zxid)
        observer = opened
        return opened
    }

    /// Only the leader listens on its quorum port.
    static func connect(to source: MigrationSource, _ quorum: SourceQuorum) throws -> Observer {
        do { return try source.firstAvailable { try Observer($0, of: source, quorum) } } catch {
            throw MigrationFailure(
                "found no leader of ZooKeeper (\(error)). A standalone server has no quorum port, and cannot be followed"
            )
        }
    }

    private static func text(_ zxid: Int64) -> String { "0x" + String(zxid, radix: 16) }

    private func copy(
        _ changed: (paths: [[UInt8]], sessions: [SessionID]), from observer: Observer, isAtomic: Bool
    ) throws {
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

    private func flush(_ observer: Observer) throws {
        guard observer.mirror.zxid != target.position else { return }
        let changed: (paths: [[UInt8]], sessions: [SessionID]) = observer.mirror.takeTouched()
        // It stays in the tail, where it ends the attempt.
        guard target.record.phase != .fencing || !changed.paths.contains(ApacheMirror.configurationPath)
        else {
            throw MigrationFailure("ZooKeeper's configuration has changed during the cutover")
        }
        try copy(changed, from: observer, isAtomic: true)
    }

    /// Applies what arrives within the limit, and what follows it without a pause.
    func receive(within limit: TimeAmount) throws {
        let observer: Observer = try connected()
        var (bytes, wait): (Int, TimeAmount) = (0, limit)
        let end: NIODeadline = .now() + limit + .milliseconds(20)
        while bytes < MigrationTarget.batchBytes, NIODeadline.now() < end,
            let size: Int = try observer.receive(within: wait)
        {
            (bytes, wait) = (bytes + size, .milliseconds(1))
        }
        try flush(observer)
        if let zxid: Int64 = observer.proposed.take() { target.observe(sourcePosition: zxid) }
    }

    func follow() throws {
        try receive(within: .milliseconds(100))
        if descriptions.isDue() { try target.describe(try connected().ensemble) }
    }

    /// Compares the store with a new snapshot. Both observers get the same transactions, so they can meet at one zxid.
    func verify() throws -> MigrationResult {
        let observer: Observer = try connected()
        let second: Observer = try Self.connect(to: target.record.source, quorum)
        while observer.mirror.zxid != second.mirror.zxid {
            try (observer.mirror.zxid < second.mirror.zxid ? observer : second).receive(
                within: .milliseconds(100))
        }
        try flush(observer)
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
}
