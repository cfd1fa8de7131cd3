import Automata
import Paxos
import Testing

@testable import Replica

extension Cluster {
    /// Crashes a process and repairs its WAL, in which the record that holds `text` has become unreadable. If that was
    /// the last write, the later records are gone too.
    fileprivate mutating func damage(_ text: String, at process: UInt64, isLastWrite: Bool = false) throws {
        crash(ProcessID(process))
        var markers = LogMarkers()
        var repair = LogRepair(storedUpTo: .zero, self[process].bootstrap)
        for record in self[process].segments.flatMap(\.records) {
            markers.note(record)
            if case .accepted(let acceptance) = record, acceptance.entries.contains(where: { $0.holds(text) })
            {
                repair.noteGap(records: 1, bytes: 80, wasFsynced: !isLastWrite)
                if isLastWrite { break }
                continue
            }
            try repair.absorb(record)
            if LogMarkers.action(after: record) != .nothing { try repair.absorb(markers.marker) }
        }
        if !isLastWrite { try repair.absorb(markers.marker) }
        guard case .replace(let records) = repair.finish(process: ProcessID(process), incarnationFloor: 0)
        else { throw ReplicaRecoveryError("the WAL is not replaced") }
        self[process].segments = [.init(records: records)]
    }

    fileprivate func hasApplied(_ text: String, at process: UInt64) -> Bool {
        self[process].applied.contains { $0.holds(text) }
    }

    fileprivate var hasLeader: Bool { hosts.contains { $0.replica?.isLeader == true } }

    fileprivate mutating func run(_ processes: [UInt64]) {
        let ids = processes.map { ProcessID($0) }
        for id in ids { start(id) }
        run(.seconds(8), among: ids)
        network = []
    }
}

extension Entry {
    fileprivate func holds(_ text: String) -> Bool {
        if case .payload(_, let payload) = self { payload == Payload(text) } else { false }
    }
}

@Suite("Repair of a damaged WAL") struct LogRepairTests {
    /// Members 1 and 2 have acknowledged these writes, which 3 has never seen. All three are down.
    private func acknowledged(_ texts: [String]) -> Cluster {
        var cluster = Cluster.started(3)
        cluster.segmentRecords = 1_000
        cluster.elect(1)
        cluster.crash(ProcessID(3))
        for (number, text) in texts.enumerated() {
            cluster.propose(text, UInt64(number + 1), at: 1)
            cluster.settle(among: [ProcessID(1), ProcessID(2)])
            #expect(cluster.hasApplied(text))
        }
        cluster.crash(ProcessID(1))
        cluster.crash(ProcessID(2))
        cluster.network = []
        return cluster
    }

    @Test(
        "a member that lost an acknowledged write waits for the member that has it", arguments: [true, false])
    func waitsForIntactCopy(isLastWrite: Bool) throws {
        var cluster = acknowledged(["a", "b", "c"])
        try cluster.damage(isLastWrite ? "c" : "b", at: 2, isLastWrite: isLastWrite)
        cluster.run([2, 3])
        #expect(!cluster.hasLeader)
        // The repair survives restarts, also when only the latest segment is left to say so.
        cluster.crash(ProcessID(2))
        cluster.run([2, 3])
        #expect(!cluster.hasLeader && cluster.replica(2).isRepairingLog)
        var fromPreamble = ReplicaDurableState(bootstrap: cluster[2].bootstrap)
        for record in cluster.replica(2).segmentPreamble { try fromPreamble.absorb(record) }
        #expect(fromPreamble.lostVotes == cluster.replica(2).lostVotes)

        cluster.run([1, 2, 3])
        cluster.propose("d", 100, at: 2)
        cluster.run([1, 2, 3])
        #expect(["a", "b", "c", "d"].allSatisfy { cluster.hasApplied($0, at: 2) })
        // Its vote counts in full again.
        cluster.crash(ProcessID(1))
        cluster.crash(ProcessID(2))
        cluster.run([2, 3])
        #expect(cluster.hasLeader && !cluster.replica(2).isRepairingLog)
        #expect(cluster.violations == [])
    }

    @Test("damage before the last write is repaired by one other member that has the entry")
    func repairedByOnePeer() throws {
        var cluster = acknowledged(["a", "b", "c"])
        try cluster.damage("b", at: 2)
        cluster.run([1, 2])
        #expect(cluster.hasApplied("b", at: 2) && !cluster.replica(2).isRepairingLog)
        #expect(cluster.violations == [])
    }

    @Test("two members that are damaged in different records repair each other")
    func differentRecords() throws {
        var cluster = acknowledged(["a", "b", "c", "d"])
        try cluster.damage("b", at: 1)
        try cluster.damage("c", at: 2)
        cluster.run([1, 2, 3])
        #expect(["a", "b", "c", "d"].allSatisfy { cluster.hasApplied($0, at: 3) })
        #expect(!cluster.replica(1).isRepairingLog && !cluster.replica(2).isRepairingLog)
        #expect(cluster.violations == [])
    }

    @Test("the cluster waits when every copy of a write is damaged", arguments: [true, false])
    func noIntactCopy(isLastWriteOfSecond: Bool) throws {
        var cluster = acknowledged(["a", "b"])
        try cluster.damage("b", at: 1)
        try cluster.damage("b", at: 2, isLastWrite: isLastWriteOfSecond)
        cluster.run([1, 2, 3])
        #expect(!cluster.hasLeader)
        #expect(cluster.violations == [])
    }

    @Test("members whose last writes are all torn recover once all of them answer")
    func allTorn() throws {
        var cluster = Cluster.started(3)
        cluster.segmentRecords = 1_000
        cluster.elect(1)
        cluster.propose("a", 1, at: 1)
        cluster.settle()
        cluster.propose("torn", 2, at: 1)
        cluster.deliverAll(1, 2)
        cluster.deliverAll(1, 3)
        for process in cluster.everybody { cluster.sync(process) }
        cluster.network = []
        for process in 1...3 as ClosedRange<UInt64> {
            try cluster.damage("torn", at: process, isLastWrite: true)
        }
        cluster.run([1, 2])
        #expect(!cluster.hasLeader)
        cluster.run([1, 2, 3])
        #expect(cluster.hasLeader && cluster.hasApplied("a", at: 3))
        #expect(cluster.violations == [])
    }

    @Test("a follower with a torn last write votes at once, and its repair ends with its own next proposal")
    func followerKeepsVoting() throws {
        var cluster = acknowledged([])
        cluster.start(ProcessID(1))
        cluster.start(ProcessID(2))
        cluster.elect(1, among: [ProcessID(1), ProcessID(2)])
        cluster.propose("a", 10, at: 1)
        cluster.settle(among: [ProcessID(1), ProcessID(2)])
        try cluster.damage("a", at: 2, isLastWrite: true)
        cluster.propose("b", 11, at: 1)
        cluster.run([1, 2])
        #expect(cluster.hasApplied("b", at: 2) && cluster.replica(2).isRepairingLog)
        cluster.propose("c", 12, at: 2)
        cluster.run([1, 2])
        #expect(!cluster.replica(2).isRepairingLog)
        #expect(cluster.violations == [])
    }

    @Test("a slot is not taken for chosen when a lost record may have overwritten it")
    func laterHintsAreIgnored() throws {
        let voters = Configuration(voters: [ProcessID(1), ProcessID(2), ProcessID(3)])
        let (old, new) = (Ballot(round: 1, process: ProcessID(1)), Ballot(round: 2, process: ProcessID(3)))
        var repair = LogRepair(storedUpTo: .zero, voters)
        try repair.absorb(.accepted(.init(ballot: old, first: Slot(1), entries: [.noop], chosenUpTo: .zero)))
        try repair.absorb(.promised(new))
        repair.noteGap(records: 1, bytes: 80, wasFsynced: true)
        try repair.absorb(
            .accepted(.init(ballot: new, first: Slot(2), entries: [.noop], chosenUpTo: Slot(1))))
        try repair.absorb(.chosen(upTo: Slot(2)))
        var state = ReplicaDurableState(bootstrap: voters)
        if case .replace(let records) = repair.finish(process: ProcessID(2), incarnationFloor: 0) {
            for record in records { try state.absorb(record) }
        }
        #expect(state.chosenUpTo == .zero)
        #expect(state.lostVotes == LostVotes(ballot: new, upTo: Slot(1)))
        let replica = Replica(settings: .init(process: ProcessID(2)), recovered: state)
        #expect(replica.acceptedEntries(after: .zero) == [])
    }

    @Test(
        "a lost record before a lost last write stops the start if it may be a promise", arguments: [48, 200])
    func promiseAndMarker(bytes: Int) throws {
        var repair = LogRepair(storedUpTo: .zero, Configuration(voters: (1...3).map { ProcessID($0) }))
        try repair.absorb(LogMarkers().marker)
        repair.noteGap(records: 1, bytes: bytes, wasFsynced: true)
        repair.noteGap(records: 1, bytes: 4_000, wasFsynced: false)
        let verdict = repair.finish(process: ProcessID(1), incarnationFloor: 0)
        #expect((verdict == .refuse("its latest promise may be among the lost records")) == (bytes == 48))
    }

    @Test("a member does not start if its latest promise may be lost, or if it has no peer")
    func refusals() throws {
        func verdict(voters: UInt64, records: Int, wasFsynced: Bool, isLastWrite: Bool = false) throws
            -> LogRepair.Verdict
        {
            var repair = LogRepair(
                storedUpTo: .zero, Configuration(voters: (1...voters).map { ProcessID($0) }))
            try repair.absorb(.promised(Ballot(round: 1, process: ProcessID(1))))
            repair.noteGap(records: records, bytes: 200, wasFsynced: wasFsynced, isLastWrite: isLastWrite)
            return repair.finish(process: ProcessID(1), incarnationFloor: 0)
        }
        #expect(
            try verdict(voters: 3, records: 2, wasFsynced: true)
                == .refuse("its latest promise may be among the lost records"))
        #expect(
            try verdict(voters: 1, records: 1, wasFsynced: true)
                == .refuse("its readable data lists no other voter"))
        #expect(try verdict(voters: 1, records: 1, wasFsynced: false) == .discardLastWrite)
        #expect(
            try verdict(voters: 1, records: 1, wasFsynced: true, isLastWrite: true)
                == .refuse("its readable data lists no other voter"))
    }

    /// The WAL has a change of the voters in slot 1 or 3, and the record between the first two entries is unreadable.
    @Test(
        "a member does not start if it would be the only voter up to a lost entry",
        arguments: [
            (stored: 1, next: 3, changeIn: 3, losesEntry: true, starts: false),
            (stored: 3, next: 1, changeIn: 1, losesEntry: true, starts: false),
            (stored: 1, next: 3, changeIn: 1, losesEntry: true, starts: true),
            (stored: 3, next: 1, changeIn: 3, losesEntry: true, starts: true),
            (stored: 1, next: 3, changeIn: 3, losesEntry: false, starts: true),
        ] as [(UInt64, UInt64, UInt64, Bool, Bool)])
    func soleVoterBeforeGap(stored: UInt64, next: UInt64, changeIn: UInt64, losesEntry: Bool, starts: Bool)
        throws
    {
        let own = ProcessID(1)
        let ballot = Ballot(round: 1, process: own)
        func voters(_ count: UInt64) -> Configuration {
            Configuration(voters: (1...count).map { ProcessID($0) })
        }
        var repair = LogRepair(storedUpTo: .zero, voters(stored))
        func accept(_ slot: UInt64) throws {
            let change = Entry.configuration(ProposalID(process: own, number: 1), voters(next))
            let entries = [slot == changeIn ? change : .noop]
            try repair.absorb(
                .accepted(
                    .init(ballot: ballot, first: Slot(slot), entries: entries, chosenUpTo: Slot(slot - 1))))
        }
        try accept(1)
        try repair.absorb(.chosen(upTo: Slot(1)))
        repair.noteGap(records: 1, bytes: 80, wasFsynced: true)
        if !losesEntry { try accept(2) }
        try accept(3)
        var forced = repair
        let refusal = LogRepair.Verdict.refuse("its readable data lists no other voter")
        #expect((repair.finish(process: own, incarnationFloor: 0) != refusal) == starts)
        #expect(forced.finish(process: own, incarnationFloor: 0, acceptsLoss: true) != refusal)
    }
}
