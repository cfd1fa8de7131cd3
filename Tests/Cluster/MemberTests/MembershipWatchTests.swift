import Automata
import Coordination
import Paxos
import Replica
import Testing

@testable import Member

/// The watch of member 1, whose configuration has the members 1 to 3 and no leader.
@Suite("A member's place in its cluster") struct MembershipWatchTests {
    private var desk: MemberDesk
    private var watch: MembershipWatch

    private static func entry(_ id: UInt64) -> Roster.Entry {
        Roster.Entry(id: ProcessID(id), name: "m\(id)", peerURLs: ["http://m\(id)"])
    }

    private static func watch(formation: Formation?, at now: Instant) -> MembershipWatch {
        let entries = [1, 2, 3].map(entry)
        let founding = Founding.Settings(
            process: ProcessID(1), disk: DiskID(11), members: entries.map(\.id), nonce: 7)
        return MembershipWatch(
            .init(clusterID: 5, firstMembers: entries, electionTimeout: .seconds(1)),
            founding: Founding(settings: founding, formation: formation), at: now)
    }

    init() throws {
        desk = try MemberDesk(voters: [1, 2, 3])
        watch = Self.watch(formation: Formation(nonce: 7, founders: []), at: desk.now)
    }

    private mutating func step(
        _ input: MembershipWatch.Input, after span: TimeSpan = .zero
    ) -> [MembershipWatch.Output] {
        desk.pass(span)
        var outputs: [MembershipWatch.Output] = []
        watch.step(input, of: desk.member, at: desk.now, into: &outputs)
        return outputs
    }

    /// The tenths of a second, within so many, at which a beat has this output.
    private mutating func beats(_ count: Int, with output: MembershipWatch.Output) -> [Int] {
        (1...count).filter { _ in step(.beat, after: .milliseconds(100)).contains(output) }
    }

    private func roster(_ members: [UInt64], removed: [UInt64] = [], formation: UInt64 = 7) -> Roster {
        var roster = Roster()
        (roster.clusterID, roster.formation, roster.epoch) = (5, formation, 9)
        (roster.members, roster.removed) = (members.map(Self.entry), removed.map { ProcessID($0) })
        return roster
    }

    @Test(
        "it names the missing first members after a second and then every ten, and links once the formation is durable"
    )
    mutating func founding() throws {
        watch = Self.watch(formation: nil, at: desk.now)
        #expect(beats(120, with: .report(.waitsFor([ProcessID(2), ProcessID(3)]))) == [11, 112])
        _ = step(.formation(.empty(disk: DiskID(12), asking: DiskID(11)), from: ProcessID(2)))
        let outputs = step(.formation(.empty(disk: DiskID(13), asking: DiskID(11)), from: ProcessID(3)))
        let formation = try #require(watch.founding.formation)
        #expect(outputs == [.record(formation)])
        #expect(step(.membersChanged).last == .link([1, 2, 3].map(Self.entry), isFormed: false))
        #expect(step(.recorded) == [.begin(formation, isFounder: true)])
        #expect(step(.membersChanged).last == .link([1, 2, 3].map(Self.entry), isFormed: true))
    }

    @Test(
        "without a leader it asks for a roster after two election timeouts, and links to the members of a later one"
    )
    mutating func catchingUp() {
        #expect(beats(45, with: .askForRoster) == [22, 33, 44])
        #expect(step(.roster(roster([1, 4], formation: 8))) == [])
        #expect(step(.roster(roster([1, 4]))).last == .link([1, 2, 3, 4].map(Self.entry), isFormed: true))
        #expect(step(.roster(roster([1, 4]))) == [])
    }

    @Test("it ends when a roster of its own cluster names it as removed, or 200 ms after it has retired")
    mutating func removal() {
        #expect(step(.roster(roster([2, 3], removed: [1], formation: 8))) == [])
        #expect(step(.roster(roster([2, 3], removed: [1]))) == [.endAsRemoved])
        #expect(step(.retired) == [])
        #expect(beats(3, with: .endAsRemoved) == [3])
    }

    @Test("a process that has left keeps its link for ten election timeouts")
    mutating func leavers() throws {
        _ = step(.membersChanged)
        desk = try MemberDesk(voters: [1, 2])
        #expect(step(.membersChanged).last == .link([1, 2, 3].map(Self.entry), isFormed: true))
        #expect(beats(110, with: .link([1, 2].map(Self.entry), isFormed: true)) == [101])
    }
}
