import Automata

/// A ZooKeeper session with enough ephemeral znodes that the servers stage its end.
@Simulated final class LargeSession: LargeDeletion {
    private static let (transactions, nodesPerTransaction): (Int, Int) = (10, 512)
    private static let (persistent, ephemeral, nodeExists): (Int32, Int32, Int32) = (0, 1, -110)

    let expires: Bool = World.random.coin()
    private(set) var isDeleted: Bool = false
    private let path: String
    private let client: ClientProcess
    private let owner: ZooKeeperSession

    init(_ name: String, _ client: ClientProcess) {
        (path, self.client) = ("/" + name, client)
        owner = ZooKeeperSession(client, timeoutMilliseconds: LargeTree.ttlSeconds * 1000)
    }

    func fill() async {
        await World.expect("a session creates many znodes", within: .seconds(60)) {
            do {
                try await create([path], mode: Self.persistent)
                for number: Int in 0..<Self.transactions {
                    try await create(
                        (0..<Self.nodesPerTransaction).map { "\(path)/\(number)-\($0)" }, mode: Self.ephemeral
                    )
                }
                return try await count(through: owner) > 0
            } catch { return false }
        }
    }

    /// If the request to close it is lost, the session expires.
    func delete() async {
        let reader = ZooKeeperSession(client)
        _ = try? await count(through: reader)
        if !expires {
            Simulated.start { [self] in
                if (try? await owner.call(.close, JuteRecord())) != nil { isDeleted = true }
            }
        }
        while (try? await count(through: reader)) != 0 {
            await client.wait(World.span(milliseconds: 10...200))
        }
        isDeleted = true
    }

    func expectAbsence(at server: Machine) async {
        let reader = ZooKeeperSession(client, server: server)
        await World.expect("\(server.name) counts the znodes of an ended session", within: .seconds(60)) {
            (try? await count(through: reader)) != nil
        }
    }

    private func create(_ paths: [String], mode: Int32) async throws {
        let operations: [UInt8] = paths.flatMap {
            JuteRecord().int(ZooKeeperSession.Operation.create.rawValue).flag(false).int(-1)
                .text($0).text("").openACL().int(mode).bytes
        }
        try await owner.call(
            .multi, JuteRecord().raw(operations[...]).int(-1).flag(true).int(-1), accepting: [Self.nodeExists]
        )
    }

    private func count(through reader: ZooKeeperSession) async throws -> Int {
        let wasDeleted: Bool = isDeleted
        try await reader.call(.sync, JuteRecord(path: path))
        var body: JuteRecord = try await reader.call(.getAllChildrenNumber, JuteRecord(path: path)).body
        let count = Int(body.readInt())
        if count != 0, wasDeleted || count != Self.transactions * Self.nodesPerTransaction {
            World.fail(
                "a reader finds \(count) znodes of a session \(wasDeleted ? "after" : "during") its end")
        }
        return count
    }
}
