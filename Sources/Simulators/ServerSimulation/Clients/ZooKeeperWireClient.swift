import Automata

/// Keys, a watch and a lock in a ZooKeeper session. A version is the znode's plus one, so that 0 can mean none.
@Simulated final class ZooKeeperWireClient: KeyClient {
    private static let (noNode, badVersion, nodeExists): (Int32, Int32, Int32) = (-101, -103, -110)
    private static let (persistent, ephemeral): (Int32, Int32) = (0, 1)

    private let client: ClientProcess
    private let session: ZooKeeperSession
    private var syncedSession: UInt64?

    init(_ client: ClientProcess, timeoutMilliseconds: UInt64? = nil) {
        (self.client, session) = (client, ZooKeeperSession(client, timeoutMilliseconds: timeoutMilliseconds))
    }

    func read(_ key: String) async throws -> Versioned {
        if World.oneIn(20) { session.disconnect() }
        try await session.call(.sync, JuteRecord(path: "/"))
        return try await getData(key, watches: false)
    }

    func write(_ key: String, _ value: String, ifVersion version: UInt64) async throws -> Bool {
        let request = JuteRecord(path: "/" + key).text(value)
        if version == 0 {
            return try await session.call(
                .create, request.openACL().int(Self.persistent), accepting: [Self.nodeExists]
            ).error == 0
        }
        return try await session.call(.setData, request.int(Int32(version - 1)), accepting: [Self.badVersion])
            .error == 0
    }

    /// Reads the key only when its watch has fired, so a lost notification leaves the watcher behind for good.
    func watch(_ watch: KeyWatch) async throws {
        if World.oneIn(10) { session.disconnect() }
        try await session.idle(for: .seconds(10)) { session.watched == nil }
        guard session.watched == nil else { return }
        // Only within a session are reads without a sync in order.
        if syncedSession != session.id { try await session.call(.sync, JuteRecord(path: "/")) }
        syncedSession = session.id
        let found: Versioned = try await getData(watch.key, watches: true)
        watch.onValue(found.value)
        if found.version == 0 {
            try await session.idle(for: .seconds(1))
        } else {
            session.watched = "/" + watch.key
        }
    }

    /// Like a user of Curator or kazoo, the holder relies on its ephemeral znode for as long as it is connected.
    func contend(for lock: LockChecker) async throws {
        let path = JuteRecord(path: "/lock")
        if session.watched == nil {
            try await session.idle(for: Workload.retryPause())
        } else {
            try await session.idle(for: .seconds(600)) { session.watched == nil }
        }
        if World.random.coin() {
            // Each event of this persistent watch postpones the moment at which the client gives its connection up.
            try await session.call(.addWatch, JuteRecord(path: "/" + Workload.key).int(0))
        }
        try await session.call(
            .create, path.text("").openACL().int(Self.ephemeral), accepting: [Self.nodeExists])
        var body: JuteRecord = try await session.call(.exists, path.flag(false), accepting: [Self.noNode])
            .body
        let (czxid, _, owner) = body.readStat()
        guard owner == session.id else { return try await watchLock() }
        lock.onAcquired(by: client, token: czxid)
        do {
            try await session.idle(for: Workload.holdingTime()) { lock.isReleaseRequested }
        } catch {
            // The Java client sleeps after it closes its socket, and only then tells the application.
            await client.wait(.milliseconds(100))
            return lock.onGivenUp(by: client)
        }
        lock.onGivenUp(by: client)
        try await session.call(.delete, path.int(-1))
    }

    /// A waiter with a watch takes the lock the moment that it is free, so even a short overlap shows.
    private func watchLock() async throws {
        if try await getData("lock", watches: true).version != 0 { session.watched = "/lock" }
    }

    private func getData(_ key: String, watches: Bool) async throws -> Versioned {
        var (error, body) = try await session.call(
            .getData, JuteRecord(path: "/" + key).flag(watches), accepting: [Self.noNode])
        guard error == 0 else { return Versioned() }
        return Versioned(
            value: String(decoding: body.readBuffer(), as: UTF8.self),
            version: UInt64(body.readStat().version + 1))
    }
}
