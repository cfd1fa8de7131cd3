import Automata
import Coordination
import Synchronization
import Testing

@testable import Runtime

/// Members whose disks do not keep what was written, and members that are left alone.
@Suite("Damaged and lost members", .serialized)
struct ComparisonTests {
    /// Adds a key to the store of a member that is stopped, as nobody has asked for.
    private func damage(_ options: ServerOptions) throws {
        let store = try openLMDBStore("\(options.dataDirectory)/store-1", options)
        try store.write { transaction in
            var (ledger, consequences) = (try Ledger(from: transaction), Consequences())
            _ = try ledger.apply(put("nobody's", "x").command, in: transaction, into: &consequences)
        }
        try store.synchronize()
    }

    @Test(
        "a member whose store is not that of most ends and is named, and the others go on; so it does again")
    func damaged() throws {
        let cluster = TestCluster(size: 3) { $0.comparesAtStart = true }
        try cluster.startAll()
        _ = try #require(cluster.leader())
        let client = TestClient(cluster.servers["n1"]!)
        for number in 0..<20 { try client.call(put("k\(number)", "v\(number)")) }
        #expect(cluster.servers["n1"]!.status.alarms == [])
        let damaged = cluster.servers["n3"]!.status.memberID
        cluster.stop("n3")
        try damage(cluster.options("n3"))
        for _ in 1...2 {
            let outvoted = try cluster.start("n3")
            #expect(eventually { outvoted.exitMessage.contains("differs from the majority") })
            cluster.stop("n3")
        }
        #expect(client.server.status.alarms == [Alarm(member: damaged, kind: .divergent)])
        try client.call(put("k0", "after"))
        #expect(try client.get("k0") == "after")
        // To clients it is the alarm CORRUPT, which they can lower.
        try client.call(.setAlarm(Alarm(member: damaged, kind: .corrupt), raised: false))
        #expect(client.server.status.alarms == [])
    }

    @Test("one of three goes on alone with all that it has when that is asked for, once, and takes others in")
    func soleSurvivor() throws {
        let cluster = TestCluster(size: 3)
        // At a first start there is nothing to be forced, nor at the next with the same flags.
        for name in cluster.names { try cluster.start(name) { $0.forcesNewCluster = true } }
        _ = try #require(cluster.leader())
        cluster.stop("n3")
        #expect(try cluster.start("n3") { $0.forcesNewCluster = true }.status.memberID != 0)
        #expect(eventually { cluster.servers["n3"]!.status.members.count == 3 })
        cluster.stopAll()
        try cluster.startAll()
        _ = try #require(cluster.leader())
        let first = TestClient(cluster.servers["n1"]!)
        // n1 may need a checkpoint, which has no answer for a put that it contains. A read waits for it.
        #expect(try first.get("k0") == nil)
        for number in 0..<20 { try first.call(put("k\(number)", "v\(number)")) }
        let (clusterID, revision) = (first.server.status.clusterID, first.server.status.revision)
        cluster.stopAll()

        let alone = try cluster.start("n1") { $0.forcesNewCluster = true }
        #expect(cluster.leader() == "n1")
        let client = TestClient(alone)
        #expect(try client.get("k19") == "v19")
        try client.call(put("k19", "alone"))
        #expect(alone.status.revision == revision + 1 && alone.status.clusterID == clusterID)
        #expect(eventually { alone.status.members.map(\.name) == ["n1"] })

        // A former member is a stranger, whatever it holds.
        try cluster.start("n2")
        #expect(eventually { cluster.hasLogged("were bootstrapped separately") })
        cluster.stop("n2")

        // The flag is left where it was, and now there are two.
        let added: UInt64 = 77
        _ = try client.call(.changeMembers(.add(ProcessID(added))))
        #expect(eventually { alone.status.members.count == 2 })
        cluster.stop("n1")
        let again = try cluster.start("n1") { $0.forcesNewCluster = true }
        _ = try #require(cluster.leader())
        #expect(again.status.members.contains { $0.id == added })
        #expect(try TestClient(again).get("k19") == "alone")
    }
}
