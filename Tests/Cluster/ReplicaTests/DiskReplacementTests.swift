import Automata
import Paxos
import Testing

@testable import Replica

@Suite("Replacing a voter's disk") struct DiskReplacementTests {
    private let restoration = ConfigurationChange.replace(ProcessID(2), with: ProcessID(2), disk: DiskID(222))

    private func give(_ disk: UInt64, to process: UInt64, _ cluster: inout Cluster) {
        var settings = cluster[process].settings
        settings.disk = DiskID(disk)
        cluster[process] = Host(settings: settings, bootstrap: cluster[process].bootstrap)
    }

    /// p1 leads and x is chosen. Then p2 restarts on disk 222. Returns what disk 22 held.
    private func wiped() -> (Cluster, oldDisk: Host) {
        let ids = [p1, p2, p3]
        let disks = ids.map { Configuration.MemberDisk($0, DiskID($0.rawValue * 11)) }
        var cluster = Cluster(ids, bootstrap: Configuration(voters: ids, disks: disks))
        for id in ids { give(id.rawValue * 11, to: id.rawValue, &cluster) }
        cluster.startAll()
        cluster.settle()
        cluster.now = cluster.now + .seconds(5)
        cluster.elect(1)
        cluster.propose("x", 1, at: 1)
        cluster.run(.milliseconds(300), among: ids)
        cluster.crash(p2)
        let old = cluster[2]
        give(222, to: 2, &cluster)
        cluster.start(p2)
        return (cluster, old)
    }

    private func request(_ cluster: inout Cluster) {
        cluster.step(.reconfigurationRequested(ProposalID(process: p1, number: 50), restoration), at: p1)
    }

    private func offered(_ cluster: Cluster) -> ConfigurationChange? {
        cluster.replica(1).voteRestoration(for: p2, having: cluster.replica(1).chosenUpTo)
    }

    private func restored() -> Cluster {
        var (cluster, _) = wiped()
        cluster.run(.seconds(3), among: cluster.everybody)
        #expect(offered(cluster) == restoration)
        request(&cluster)
        cluster.run(.milliseconds(300), among: cluster.everybody)
        return cluster
    }

    @Test("a voter that has caught up on a new disk votes again, so the leader can fail")
    func votesAgain() {
        var cluster = restored()
        #expect(cluster.replica(2).takesPart && cluster.replica(2).configuration.voters == [p1, p2, p3])
        #expect(offered(cluster) == nil)
        cluster.crash(p1)
        cluster.now = cluster.now + .seconds(5)
        cluster.elect(2, among: [p2, p3])
        cluster.propose("y", 2, at: 2)
        cluster.settle(among: [p2, p3])
        #expect(cluster.hasApplied("x") && cluster.hasApplied("y"))
        #expect(cluster.violations == [])
    }

    @Test("the new disk does not help to choose its own vote")
    func needsTheOthers() {
        var (cluster, _) = wiped()
        cluster.run(.seconds(3), among: cluster.everybody)
        cluster.crash(p3)
        request(&cluster)
        cluster.run(.seconds(5), among: [p1, p2])
        #expect(cluster.replica(1).configuration.epoch == 1 && cluster.replica(2).hasLostItsVote)
    }

    @Test("the vote stays with a configured disk that has answered recently")
    func configuredDiskIsPresent() {
        var (cluster, _) = wiped()
        cluster.run(.milliseconds(500), among: cluster.everybody)
        #expect(cluster.replica(2).chosenUpTo == cluster.replica(1).chosenUpTo)
        #expect(offered(cluster) == nil)
        request(&cluster)
        #expect(cluster[1].refused.map(\.1) == [.unsuitable])
    }

    @Test("a new disk that lags or has stopped answering gets no vote")
    func absentOrBehind() {
        var (cluster, _) = wiped()
        cluster.run(.seconds(3), among: cluster.everybody)
        #expect(
            cluster.replica(1).voteRestoration(for: p2, having: cluster.replica(1).chosenUpTo.next) == nil)
        cluster.crash(p2)
        cluster.run(.seconds(3), among: [p1, p3])
        #expect(cluster.replica(1).isLeader && offered(cluster) == nil)
    }

    @Test("answers of the replaced disk neither choose entries nor confirm reads")
    func replacedDiskAnswers() {
        var cluster = restored()
        cluster.separate([1], [2, 3])
        cluster.propose("y", 2, at: 1)
        cluster.step(.readRequested(ReadID(1)), at: p1)
        cluster.settle()
        let leader = cluster.replica(1)
        func hear(_ disk: UInt64) {
            let standing = ReplicaMessage.Standing(isVote: true, disk: DiskID(disk))
            let accepted = ReplicaMessage.Accepted(
                ballot: leader.ballot, upTo: leader.acceptedUpTo, standing: standing)
            let answer = ReplicaMessage.HeartbeatAnswer(
                ballot: leader.ballot, round: leader.leadership!.rounds.current,
                acceptedUpTo: leader.acceptedUpTo, chosenUpTo: leader.chosenUpTo, standing: standing)
            cluster.step(.received(.accepted(accepted), from: p2), at: p1)
            cluster.step(.received(.heartbeatAnswer(answer), from: p2), at: p1)
        }
        hear(22)
        #expect(!cluster.hasApplied("y") && cluster[1].reads[ReadID(1)] == nil)
        hear(222)
        #expect(cluster.hasApplied("y") && cluster[1].reads[ReadID(1)] != nil)
    }

    @Test("a leader on the old disk that completes its own replacement steps down")
    func oldDiskLeads() {
        var (cluster, old) = wiped()
        cluster.run(.seconds(3), among: cluster.everybody)
        request(&cluster)
        cluster.deliverAll(1, 3)
        cluster.sync(p3)
        cluster.crash(p1)
        cluster.crash(p2)
        cluster.network = []
        cluster[2] = old
        cluster.start(p2)
        cluster.settle(among: [p2, p3])
        cluster.now = cluster.now + .seconds(5)
        cluster.elect(2, among: [p2, p3])
        #expect(cluster.replica(2).configuration.disk(of: p2) == DiskID(222))
        #expect(!cluster.replica(2).isLeader)
        #expect(cluster.violations == [])
    }
}
