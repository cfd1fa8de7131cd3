import Automata
import Coordination
import Paxos
import Testing

@testable import Member

@Suite("Comparing the members' stores") struct StoreComparisonTests {
    private static let start = Instant.zero + .seconds(100)
    private static let members = [1, 2, 3].map { ProcessID($0) }
    private static let three = Configuration(voters: members, learners: [ProcessID(4)])
    private static let corrupt = [Alarm(member: 0, kind: .corrupt)]

    private func commands(_ member: UInt64, _ digest: UInt64, _ sources: [UInt64]?, at slot: Slot = Slot(7))
        -> [ComparisonCommand]
    {
        ComparisonReport(member: ProcessID(member), digest: StoreDigest(value: digest), sources: sources)
            .commands(at: slot)
    }

    private func deliver(_ commands: [ComparisonCommand], to desk: inout StoreComparison) {
        for case .found(let value, let slot, let member) in commands {
            desk.note(value, at: slot, of: ProcessID(member))
        }
    }

    private func desk(
        _ found: [UInt64: UInt64], sources: [UInt64: [UInt64]?] = [:], at slot: Slot = Slot(7),
        every interval: TimeSpan? = .seconds(10)
    ) -> StoreComparison {
        var desk = StoreComparison(every: interval, atStart: false, now: Self.start)
        desk.begin(at: Slot(7), alarms: [], now: Self.start)
        for (member, digest) in found {
            deliver(commands(member, digest, sources[member, default: []], at: slot), to: &desk)
        }
        return desk
    }

    private func verdict(_ found: [UInt64: UInt64], sources: [UInt64: [UInt64]?] = [:]) -> ComparisonVerdict {
        desk(found, sources: sources).verdict(in: Self.three)
    }

    /// The seconds after the start at which the member asks.
    private func asks(
        _ desk: inout StoreComparison, at seconds: [UInt64], isCoordinator: Bool = true, isCopy: Bool = false
    ) -> [UInt64] {
        seconds.filter {
            desk.isDue(
                at: Self.start + .seconds($0), isCoordinator: isCoordinator, isCopy: isCopy,
                running: Self.members)
        }
    }

    @Test("a member that differs from most voters gets an alarm, a learner too")
    func divergent() {
        #expect(verdict([1: 5, 2: 5, 3: 5, 4: 5]).alarms == [])
        #expect(verdict([1: 5, 2: 6, 3: 5]).alarms == [Alarm(member: 2, kind: .divergent)])
        #expect(verdict([1: 5, 2: 6, 3: 5]).witnesses.sorted() == [ProcessID(1), ProcessID(3)])
        #expect(verdict([1: 5, 3: 5, 4: 6]).alarms == [Alarm(member: 4, kind: .divergent)])
        // A learner has no say in what is right.
        #expect(verdict([1: 5, 2: 6, 4: 6]).alarms == [])
    }

    @Test("without a majority the whole cluster stops, but not before all voters have reported")
    func undecided() {
        let two = Configuration(voters: [1, 2].map { ProcessID($0) })
        #expect(desk([1: 5]).verdict(in: two).alarms == [])
        #expect(desk([1: 5, 2: 6]).verdict(in: two).alarms == Self.corrupt)
        #expect(verdict([1: 5, 2: 6, 3: 7]).alarms == Self.corrupt)
    }

    @Test(
        "a copy is no second witness for its source, for a copy of the same source, or if its source is unknown",
        arguments: [[3: [1]], [1: [3]], [3: [9, 1]], [1: [9], 3: [9]], [3: nil]] as [[UInt64: [UInt64]?]])
    func copies(sources: [UInt64: [UInt64]?]) {
        let verdict = verdict([1: 6, 2: 5, 3: 6], sources: sources)
        #expect(verdict.alarms == Self.corrupt && verdict.confirmed == nil && verdict.witnesses == [])
    }

    @Test("a copy is a witness beside a member that it does not depend on")
    func independentCopy() {
        #expect(
            verdict([1: 6, 2: 5, 3: 5], sources: [3: [1]]).alarms == [Alarm(member: 1, kind: .divergent)])
    }

    @Test("copies are confirmed by an independent majority or by all members, and not by their source")
    func confirmation() {
        let sources: [UInt64: [UInt64]?] = [2: [1], 3: [1], 4: [1]]
        #expect(verdict([1: 5, 2: 5], sources: sources).confirmed == nil)
        #expect(verdict([1: 5, 2: 5, 3: 5], sources: sources).confirmed == nil)
        #expect(verdict([1: 5, 2: 5, 3: 5, 4: 5], sources: sources).confirmed == StoreDigest(value: 5))
        #expect(verdict([1: 5, 2: 5, 3: 5], sources: [3: [1]]).confirmed == StoreDigest(value: 5))
        let learnerDiffers = verdict([1: 5, 2: 5, 3: 5, 4: 6], sources: sources)
        #expect(learnerDiffers.hasMismatch && learnerDiffers.confirmed == nil && learnerDiffers.alarms == [])
    }

    @Test("a report whose list of sources was lost is not taken for independent")
    func lostSource() {
        var desk = desk([1: 6, 2: 5])
        deliver(Array(commands(3, 6, [1]).dropFirst()), to: &desk)
        #expect(desk.verdict(in: Self.three).alarms == Self.corrupt)
    }

    @Test("a report that release 0.3 has left in the WAL does not stop the cluster")
    func untaggedReport() {
        var desk = desk([1: 6, 2: 5])
        deliver([.found(StoreDigest(value: 6), at: 7, by: 3)], to: &desk)
        #expect(desk.verdict(in: Configuration(voters: Self.members)).alarms == [])
    }

    @Test("an alarm that somebody lowers comes again only with another comparison")
    func lowered() {
        var desk = desk([1: 5, 2: 6, 3: 5])
        let (alarm, verdict) = (Alarm(member: 2, kind: .divergent), desk.verdict(in: Self.three))
        #expect(desk.missingAlarms(of: verdict) == [alarm])
        desk.noteChange(alarms: [alarm])
        desk.noteChange(alarms: [])
        #expect(desk.missingAlarms(of: verdict) == [])
        desk.begin(at: Slot(9), alarms: [], now: Self.start)
        #expect(desk.missingAlarms(of: verdict) == [alarm])
    }

    @Test("what was found at another place in the log does not count")
    func otherSlot() { #expect(desk([1: 5, 2: 6, 3: 5], at: Slot(6)).verdict(in: Self.three).alarms == []) }

    @Test("the coordinator asks at every interval, unless nothing has changed since a complete comparison")
    func interval() {
        var desk = desk([1: 5, 2: 5, 3: 5])
        #expect(asks(&desk, at: [9, 10, 1000]) == [])
        desk.noteChange(alarms: [])
        #expect(asks(&desk, at: [10], isCoordinator: false) == [])
        #expect(asks(&desk, at: [9, 10, 11, 20]) == [10, 20])
    }

    @Test("while a running member has not reported, each further comparison waits twice as long")
    func backoff() {
        var desk = desk([1: 5, 2: 5])
        #expect(asks(&desk, at: [10, 19, 20]) == [20])
        desk.begin(at: Slot(9), alarms: [], now: Self.start + .seconds(20))
        #expect(asks(&desk, at: [40, 59, 60]) == [60])
    }

    @Test("a copy asks once for a comparison after a minute, unless comparisons are off")
    func confirmationRequest() {
        for (interval, expected) in [(.seconds(3600), [60]), (nil, [])] as [(TimeSpan?, [UInt64])] {
            var desk = desk([:], every: interval)
            desk.storeWasReplaced(at: Self.start)
            #expect(asks(&desk, at: [59, 60, 200], isCoordinator: false, isCopy: true) == expected)
        }
    }
}
