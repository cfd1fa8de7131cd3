import Automata
import Coordination
import Foundation
import Testing

@testable import Runtime

/// Members that come to a cluster that runs, and that leave it.
@Suite("Joining", .serialized)
struct JoiningTests {
    /// Of a cluster of three, and one more that is to join.
    private func cluster() throws -> TestCluster {
        let cluster = TestCluster(size: 4) { options in
            if options.name == "n4" {
                options.clusterState = .existing
            } else {
                options.initialCluster.removeLast()
            }
        }
        for name in ["n1", "n2", "n3"] { try cluster.start(name) }
        _ = try #require(cluster.leader())
        return cluster
    }

    /// Takes in the member of that name, and says under which id.
    private func takeIn(_ name: String, _ cluster: TestCluster, by client: TestClient) throws -> UInt64 {
        let id = UInt64.random(in: 1 ... .max)
        try change(.add(ProcessID(id)), by: client)
        try client.call(
            LedgerCommand.publishMember(
                id: id, name: name, peerURLs: cluster.options(name).advertisePeerURLs, clientURLs: []))
        return id
    }

    /// As soon as the leader takes a change.
    private func change(_ change: MembershipChange, by client: TestClient) throws {
        var last: (any Error)?
        let isDone = eventually(within: 15) {
            do {
                _ = try client.call(.changeMembers(change))
                return true
            } catch {
                last = error
                return false
            }
        }
        if !isDone { throw last ?? ServiceError.timedOut }
    }

    private func holds(_ key: String, _ server: Server) -> Bool {
        let found = try? server.read {
            try KeyValueReader($0).range(RangeQuery(range: KeyRange(key: Array(key.utf8)))).count
        }
        return found == 1
    }

    @Test("a process that was taken in follows, gets a vote, and leads when others are gone")
    func joins() throws {
        let cluster = try cluster()
        let client = TestClient(cluster.servers["n1"]!)
        try client.call(put("before", "v"))
        var unknown = cluster.options("n4")
        #expect(
            try !ClusterSearch.complete(&unknown) { _ in false }
                && cluster.hasLogged("is waiting to be added"))
        let id = try takeIn("n4", cluster, by: client)
        let joined = try cluster.start("n4")
        #expect(joined.status.memberID == id)
        #expect(eventually { holds("before", joined) })
        #expect(eventually { joined.status.isLearner })
        #expect(try TestClient(joined).get("before") == "v")
        try TestClient(joined).call(put("through", "v"))

        try change(.promote(ProcessID(id)), by: client)
        #expect(eventually { !joined.status.isLearner && joined.status.members.count == 4 })
        // A quorum of four is three: with one of the first members away the new one is needed.
        let away = try #require(cluster.leader())
        cluster.stop(away == "n4" ? "n3" : away)
        let rest = TestClient(joined)
        #expect(eventually(within: 20) { (try? rest.call(put("after", "v"))) != nil })
        cluster.stop("n4")
        let again = try cluster.start("n4")
        #expect(again.status.memberID == id)
        #expect(eventually(within: 20) { holds("after", again) })
    }

    @Test("who is removed stops and says why, also when it was away meanwhile, and comes back as another")
    func leaves() throws {
        let cluster = try cluster()
        let client = TestClient(cluster.servers["n1"]!)
        let first = try takeIn("n4", cluster, by: client)
        let running = try cluster.start("n4")
        #expect(eventually { cluster.servers["n4"]!.status.leaderID != 0 })
        try change(.remove(ProcessID(first)), by: client)
        #expect(
            eventually(within: 20) { running.exitMessage.contains("permanently removed from the cluster") })
        cluster.stop("n4")

        try FileManager.default.removeItem(atPath: "\(cluster.directory)/n4")
        let second = try takeIn("n4", cluster, by: client)
        #expect(first != second)
        try cluster.start("n4")
        #expect(eventually { cluster.servers["n4"]!.status.leaderID != 0 })
        cluster.stop("n4")
        try change(.remove(ProcessID(second)), by: client)
        let returning = try cluster.start("n4")
        #expect(
            eventually(within: 20) { returning.exitMessage.contains("permanently removed from the cluster") })
    }

    @Test("who was away while all others changed finds those that are there now")
    func outdated() throws {
        let cluster = try cluster()
        var client = TestClient(cluster.servers["n1"]!)
        cluster.stop("n3")
        let id = try takeIn("n4", cluster, by: client)
        let joined = try cluster.start("n4")
        try change(.promote(ProcessID(id)), by: client)
        #expect(eventually { !joined.status.isLearner })
        client = TestClient(joined)
        #expect(
            eventually(within: 20) {
                if joined.status.leaderID == id { return true }
                _ = try? client.call(.moveLeader(to: ProcessID(id)))
                _ = try? TestClient(cluster.servers["n1"]!).call(.moveLeader(to: ProcessID(id)))
                _ = try? TestClient(cluster.servers["n2"]!).call(.moveLeader(to: ProcessID(id)))
                return false
            })
        try client.call(put("since", "v"))
        // It knows nothing of the one that leads now.
        let back = try cluster.start("n3")
        #expect(eventually(within: 20) { holds("since", back) && back.status.leaderID == id })
    }

    @Test("members without a vote from the beginning follow and serve")
    func learnersFromTheBeginning() throws {
        let cluster = TestCluster(size: 2) { $0.initialCluster[1].isLearner = true }
        let voter = try cluster.start("n1")
        try TestClient(voter).call(put("k", "v"))
        let learner = try cluster.start("n2")
        #expect(eventually { holds("k", learner) && learner.status.isLearner })
        try TestClient(learner).call(put("l", "v"))
        // Whoever was asked has applied it, the other may yet have to.
        #expect(eventually { holds("l", voter) })
        cluster.stop("n2")
        let again = try cluster.start("n2")
        #expect(eventually { again.status.isLearner && again.status.leaderID != 0 })
    }
}
