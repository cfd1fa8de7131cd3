import Automata
import ClusterSimulation
import Paxos
import Testing

@Suite("When simulated members may wait for an intact copy") struct IntactCopyCheckTests {
    /// Three voters in a later configuration, of which the first has a torn last write.
    private var members: [IntactCopyCheck.Member] {
        let disks: [Configuration.MemberDisk] = [1, 2, 3].map { .init(ProcessID($0), DiskID($0)) }
        let configuration = Configuration(epoch: 2, voters: disks.map(\.process), disks: disks)
        var members: [IntactCopyCheck.Member] = disks.map {
            .init($0.process, on: $0.disk, in: configuration)
        }
        members[0].lostVotesUpTo = .zero
        return members
    }

    @Test("torn last writes do not justify it, but lost votes at two members do")
    func damagedLogs() {
        var members: [IntactCopyCheck.Member] = members
        members[1].lostVotesUpTo = .zero
        #expect(!IntactCopyCheck.justifiesWaiting(members))
        members[1].lostVotesUpTo = Slot(5)
        #expect(IntactCopyCheck.justifiesWaiting(members))
    }

    @Test("a wiped member has no vote and a restored one has, whether or not they know it")
    func wipedMember() {
        var members: [IntactCopyCheck.Member] = members
        members[0].hasLostItsVote = true
        #expect(!IntactCopyCheck.justifiesWaiting(members))
        (members[2].disk, members[2].configuration) = (DiskID(9), .unknown)
        #expect(IntactCopyCheck.justifiesWaiting(members))
    }
}
