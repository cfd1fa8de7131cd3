import Automata
import Coordination
import Paxos
import Testing

@testable import Member
@testable import Replica

/// Three members, of which the first leads. A member is a value, so a copy is a snapshot of its machine with its memory.
private struct Machines {
    var members: [UInt64: MemberDesk] = [:]
    /// The pairs of members between which nothing arrives.
    var cuts: [[UInt64]] = []
    var losesReports: Bool = false
    var deliveredReports: [(report: VoteReport, from: UInt64, to: UInt64)] = []

    init() throws {
        for number: UInt64 in 1...3 {
            members[number] = try MemberDesk(process: number, voters: [1, 2, 3], hasHeardPeers: false)
        }
        run()
        elect(1)
        try #require(self[1].member.isLeading)
        put(at: 1)
    }

    subscript(number: UInt64) -> MemberDesk {
        get { members[number]! }
        set { members[number] = newValue }
    }

    var ended: [UInt64] {
        (1...3).filter { self[$0].others.contains { if case .fail(.wentBack) = $0 { true } else { false } } }
    }

    var hasConflict: Bool { members.values.contains { $0.member.hasLogConflict } }

    func chosen(at number: UInt64) -> Slot { self[number].member.replica.chosenUpTo }

    func mark(of number: UInt64, at witness: UInt64) -> VotePosition? {
        self[witness].member.voteMemory.record.position(of: ProcessID(number), on: nil)
    }

    mutating func deliver() {
        while let sender: UInt64 = (1...3).first(where: { !self[$0].sent.isEmpty }) {
            let (message, to): (PeerMessage, ProcessID) = self[sender].sent.removeFirst()
            guard !cuts.contains([sender, to.rawValue].sorted()) else { continue }
            if case .votes(let report) = message {
                guard !losesReports else { continue }
                deliveredReports.append((report, sender, to.rawValue))
            }
            self[to.rawValue].tell(.received(message, from: ProcessID(sender)))
        }
    }

    /// Lets half a second pass, in which no election timer fires.
    mutating func run() {
        for _ in 0..<5 {
            for number: UInt64 in 1...3 {
                self[number].pass(.milliseconds(100))
                self[number].beat()
                if self[number].member.isLeading { self[number].tell(.timerFired(.heartbeat)) }
            }
            deliver()
        }
    }

    /// Every follower gives up its leader, and only the candidate is heard.
    mutating func elect(_ candidate: UInt64) {
        for number: UInt64 in 1...3 {
            self[number].pass(.seconds(3))
            self[number].tell(.timerFired(.election))
            if number != candidate { self[number].sent = [] }
        }
        deliver()
    }

    mutating func put(at number: UInt64) {
        self[number].put("key")
        run()
    }

    mutating func reconnect(_ number: UInt64) {
        for other: UInt64 in 1...3 where other != number {
            self[number].tell(.connected(ProcessID(other)))
            self[other].tell(.connected(ProcessID(number)))
        }
    }
}

@Suite("Machines that are reverted with their memory") struct RevertedMachineTests {
    @Test(
        "a reverted member elects no leader with a witness, whichever of them sees the new connection",
        arguments: [2, 3] as [UInt64])
    func noElection(observer: UInt64) throws {
        var machines = try Machines()
        let snapshot: MemberDesk = machines[2]
        machines.cuts = [[1, 3]]
        machines.put(at: 1)
        try #require(machines.chosen(at: 1) > machines.chosen(at: 3))

        (machines[2], machines.cuts, machines.losesReports) = (snapshot, [[1, 2], [1, 3]], true)
        machines[observer].tell(.connected(ProcessID(5 - observer)))
        machines.elect(3)
        #expect(!machines[3].member.isLeading)
        machines.losesReports = false
        machines.run()
        machines.elect(3)
        #expect(!machines[3].member.isLeading)
        #expect(machines.ended == [2] && !machines.hasConflict)
    }

    @Test("the others carry on, and the reverted member's lower marks accuse neither of them")
    func othersCarryOn() throws {
        var machines = try Machines()
        let snapshot: MemberDesk = machines[2]
        machines.put(at: 1)
        machines[2] = snapshot
        machines.reconnect(2)
        machines.run()
        let before: Slot = machines.chosen(at: 3)
        machines.put(at: 1)
        #expect(machines.chosen(at: 3) > before)
        #expect(machines.ended == [2] && !machines.hasConflict)
    }

    @Test("a reverted leader cannot pass its mark with what it proposes before it reconnects")
    func revertedLeader() throws {
        var machines = try Machines()
        let snapshot: MemberDesk = machines[1]
        machines.put(at: 1)
        let last: Slot = machines.chosen(at: 2)

        (machines[1], machines.cuts) = (snapshot, [[1, 2], [1, 3]])
        for _ in 0..<3 { machines.put(at: 1) }
        try #require(machines[1].member.replica.acceptedUpTo > last)
        machines.cuts = []
        machines.reconnect(1)
        machines[1].ask(.linearizableRead, token: 9)
        machines.run()
        #expect(machines.ended == [1] && !machines.hasConflict)
        #expect(machines[2].member.replica.acceptedUpTo == last)
        #expect(machines.chosen(at: 1) < last)
    }

    @Test(
        "a member that was only cut off keeps its vote, and a request that it forwards during the check is chosen"
    )
    func pause() throws {
        var machines = try Machines()
        machines.cuts = [[1, 2], [2, 3]]
        machines.put(at: 1)
        machines.cuts = []
        machines.reconnect(2)
        let before: Slot = machines.chosen(at: 1)
        machines[2].tell(.reached([ProcessID(1), ProcessID(3)]))
        machines.put(at: 2)
        #expect(machines.chosen(at: 1) > before)

        machines.cuts = [[1, 3]]
        let later: Slot = machines.chosen(at: 1)
        machines.put(at: 1)
        #expect(machines.chosen(at: 2) > later)
        #expect(machines.ended.isEmpty)
    }

    @Test("old reports lower no mark, end no check and accuse nobody")
    func oldReports() throws {
        var machines = try Machines()
        machines.put(at: 1)
        let mark: VotePosition = try #require(machines.mark(of: 2, at: 3))
        #expect(mark.slot == machines.chosen(at: 2))
        // The peer's challenge changes, as it does in a restart.
        machines.reconnect(2)
        machines.run()
        machines.reconnect(2)
        let reports = machines.deliveredReports
        for (report, sender, receiver) in reports + reports.reversed() {
            machines[receiver].tell(.received(.votes(report), from: ProcessID(sender)))
            #expect(machines.mark(of: 2, at: 3) == mark)
        }
        let isChecked: Bool = machines[3].member.voteMemory.admits(ProcessID(2))
        #expect(!isChecked)
        machines.run()
        #expect(machines.ended.isEmpty && !machines.hasConflict)
    }

    @Test(
        "a revert that no running member can notice is a conflict once it has led to different chosen entries"
    )
    func fork() throws {
        var machines = try Machines()
        machines.cuts = [[1, 3], [2, 3]]
        let snapshot: MemberDesk = machines[2]
        machines.put(at: 1)

        (machines[2], machines.cuts) = (snapshot, [[1, 2], [1, 3]])
        machines.reconnect(2)
        machines.run()
        machines.elect(3)
        try #require(machines[3].member.isLeading)
        machines.cuts = []
        machines.reconnect(1)
        machines.run()
        #expect(machines.members.values.allSatisfy { $0.member.hasLogConflict })
    }
}
