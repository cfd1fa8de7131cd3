import Automata
import Testing

@testable import GroupCommunication

@Suite("Who may continue a log") struct EpochPlanTests {
    private static let creators = (1...3).map { Voter(disk: $0, since: 0, name: "m\($0)") }

    private func member(
        _ disk: UInt64, name: String? = nil, isSeed: Bool = true, seeds: UInt64 = 3, group: UInt64 = 7,
        epoch: UInt64 = 1,
        voters: [Voter] = creators, last: (epoch: UInt64, index: UInt64) = (1, 5), isForced: Bool = false
    ) -> LogSummary {
        LogSummary(
            disk: disk, role: SeedRole(name: name ?? "m\(disk)", isSeed: isSeed, seedCount: seeds),
            promise: EpochPromise(epoch: epoch, group: group, voters: voters),
            last: LogPosition(epoch: last.epoch, index: last.index), isForced: isForced)
    }

    private func empty(_ disk: UInt64, name: String? = nil, isSeed: Bool = true, isForced: Bool = false)
        -> LogSummary
    {
        member(
            disk, name: name, isSeed: isSeed, group: 0, epoch: 0, voters: [], last: (0, 0), isForced: isForced
        )
    }

    private func plan(_ summaries: LogSummary...) throws(MissingQuorum) -> EpochPlan {
        try EpochPlan.make(summaries.enumerated().map { (ProcessID(UInt64($0)), $1) }, flaw: nil).get()
    }

    @Test("a group is created by all seeds, or by a majority on request")
    func creation() throws {
        #expect(try plan(empty(1), empty(2), empty(3)).promise.voters == Self.creators)
        #expect(throws: MissingQuorum(isCreation: true, needed: 1, names: ["m1", "m2"])) {
            try plan(empty(1), empty(2), empty(4, isSeed: false))
        }
        #expect(try plan(empty(1), empty(2, isForced: true)).promise.voters.map(\.disk) == [1, 2, 0])
        #expect(throws: MissingQuorum.self) { try plan(empty(1, isForced: true)) }
    }

    @Test("an empty disk gets the vote of a lost one from the other voters, and counts once it has caught up")
    func replacement() throws {
        #expect(throws: MissingQuorum(isCreation: false, needed: 1, names: ["m2", "m3"])) {
            try plan(member(1), empty(4, name: "m2"), empty(5, name: "m3"))
        }
        let next = try plan(empty(4, name: "m2"), member(1), member(3, last: (1, 6)))
        let voters = next.promise.voters
        #expect(voters[1] == Voter(disk: 4, since: 2, name: "m2") && next.leader == ProcessID(2))
        let first = member(1, epoch: 2, voters: voters)
        #expect(throws: MissingQuorum.self) { try plan(first, member(4, epoch: 2, voters: voters)) }
        #expect(throws: MissingQuorum.self) { try plan(first, member(2)) }
        #expect(try plan(first, member(4, epoch: 2, voters: voters, last: (2, 7))).promise.epoch == 3)
    }

    @Test("a forced recovery needs a majority of seeds, and outranks the logs that it leaves out")
    func forced() throws {
        #expect(throws: MissingQuorum.self) { try plan(member(1, isForced: true)) }
        let next = try plan(empty(4, name: "m3"), member(1, isForced: true))
        #expect(next.promise.voters.map(\.disk) == [1, 0, 4] && next.leader == ProcessID(1))
        #expect(next.promise.epoch > EpochPlan.epochsPerGeneration)
    }

    @Test("a member whose seeds would let it create a second group is left out")
    func shortSeedLists() throws {
        #expect(try plan(member(1), member(2, seeds: 1), member(3)).members == [ProcessID(0), ProcessID(2)])
        let lone = member(1, seeds: 1, group: 0, epoch: 0, voters: [], last: (0, 0))
        #expect(throws: MissingQuorum.self) { try plan(lone, empty(2), empty(3)) }
        #expect(try plan(empty(2), member(1, seeds: 1, voters: [Self.creators[0]])).members == [ProcessID(1)])
    }

    @Test("a copied directory and one of another group are left out")
    func strangers() throws {
        #expect(throws: MissingQuorum.self) { try plan(member(1), member(1)) }
        let next = try plan(member(9, group: 8, last: (4, 90)), member(1), member(1), member(2))
        #expect(next.members == [ProcessID(1), ProcessID(3)])
    }
}
