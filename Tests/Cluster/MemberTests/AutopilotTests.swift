import Automata
import Coordination
import Paxos
import Testing

@testable import Member

@Suite("A leader's decisions about its voters") struct AutopilotTests {
    private enum Condition: CaseIterable { case up, down, behind, full }

    /// The leader is member 1, and its followers are numbered from 2.
    private struct Leader {
        var autopilot = Autopilot(AutopilotSettings(), electionTimeout: .seconds(1))
        var now = Instant.zero
        var round: UInt64 = 0
        var seen = (2...8).map {
            Autopilot.Observation(
                id: ProcessID(UInt64($0)), isVoter: true, isAvailable: true, answeredRound: 0, durable: .zero)
        }

        init() { autopilot.settings.bootstrapSize = 3 }

        mutating func run(_ seconds: Int, _ conditions: [Condition]) {
            for _ in 0..<2 * seconds {
                (now, round) = (now + .milliseconds(500), round + 1)
                for (index, condition) in conditions.enumerated() where condition != .down {
                    (seen[index].answeredRound, seen[index].isAvailable) = (round, condition != .full)
                    if condition != .behind { seen[index].durable = Slot(round * 1000) }
                }
                autopilot.observe(Array(seen.prefix(conditions.count)), chosen: Slot(round * 1000), at: now)
            }
        }

        func removal(established: Int? = 3) -> UInt64? {
            autopilot.voterToRemove(established: established, sparing: [])?.rawValue
        }
    }

    @Test("a dead voter stays until a successor is stable, and the settings can keep it")
    func successor() {
        var leader = Leader()
        leader.run(60, [.up, .down])
        #expect(leader.removal() == nil)
        leader.run(9, [.up, .down, .up])
        #expect(leader.removal() == nil)
        leader.run(3, [.up, .down, .up])
        #expect(leader.removal() == 3 && leader.removal(established: nil) == nil)
        #expect(leader.autopilot.voterToRemove(established: 3, sparing: [ProcessID(3)]) == nil)
        leader.autopilot.settings.minVoters = 4
        #expect(leader.removal() == nil)
        (leader.autopilot.settings.minVoters, leader.autopilot.settings.wantsRemoval) = (0, false)
        #expect(leader.removal() == nil)
    }

    @Test("a leader that was frozen takes nobody for dead")
    func frozen() {
        var leader = Leader()
        leader.run(20, [.up, .up, .up])
        leader.now = leader.now + .seconds(3600)
        leader.run(2, [.up, .down, .up])
        #expect(leader.removal() == nil)
    }

    @Test(
        "the established size starts at the present one, grows to a lasting odd one, and shrinks with the cluster"
    )
    func size() {
        var leader = Leader()
        leader.run(610, [.up, .up, .up])
        #expect([nil, 3, 5].map(leader.autopilot.establishedSize) == [4, 3, 4])
        leader.run(590, [.up, .up, .up, .up])
        #expect(leader.autopilot.establishedSize(recorded: 3) == 3)
        leader.run(20, [.up, .up, .up, .up])
        #expect(leader.autopilot.establishedSize(recorded: 3) == 5)
    }

    @Test(
        "in every state of up to six voters, a removal keeps the size and a healthy majority, and only a healthy voter is preferred"
    )
    func allStates() {
        var (states, removals): ([[Condition]], Int) = ([[]], 0)
        for voters in 2...6 {
            states = states.flatMap { state in Condition.allCases.map { state + [$0] } }
            for state in states {
                var leader = Leader()
                leader.run(17, state)
                let preferred = leader.autopilot.preferredLeader(above: 0) { Int($0.rawValue) }
                #expect(preferred.map { Int($0.rawValue) - 2 } == state.lastIndex(of: .up))
                let healthy = 1 + state.count { $0 == .up }
                for size in [3, 5] {
                    guard let removed = leader.removal(established: size) else { continue }
                    removals += 1
                    #expect(state[Int(removed) - 2] == .down && voters > size && healthy > voters / 2)
                }
            }
        }
        #expect(removals > 0)
    }

    @Test("a member with a full disk withdraws only while the others are a quorum")
    func fullDisk() throws {
        var desk = try MemberDesk(voters: [1, 2, 3])
        func expect(_ participation: Participation, after input: MemberInput) {
            desk.tell(input)
            desk.beat()
            #expect(desk.member.participation == participation, "\(input)")
        }
        expect(.full, after: .logSpaceLow(true))
        expect(.aside, after: .reached([ProcessID(2), ProcessID(3)]))
        expect(.withdrawn, after: .logFull(true))
        expect(.withdrawn, after: .timerFired(.election))
        #expect(!desk.sent.contains { if case .replica = $0.message { true } else { false } })
        desk.member.supervision.impairedPeers = [ProcessID(2)]
        expect(.full, after: .gathered)
        desk.member.supervision.areFilesMissing = true
        expect(.withdrawn, after: .logFull(false))
    }

    @Test("a recovery prefers entries that may be acknowledged, but not those of a deposed leader")
    func survivors() {
        let current = LogPosition(chosen: 10, promisedRound: 2, accepted: 10, acceptedRound: 0)
        let ahead = LogPosition(chosen: 9, promisedRound: 2, accepted: 12, acceptedRound: 2)
        let deposed = LogPosition(chosen: 5, promisedRound: 3, accepted: 99, acceptedRound: 1)
        #expect(LogPosition.best(of: [deposed, current]) == 1)
        #expect(LogPosition.best(of: [current, deposed, ahead]) == 2)
    }
}
