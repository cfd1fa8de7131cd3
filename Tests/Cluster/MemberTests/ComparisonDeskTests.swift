import Automata
import Coordination
import Paxos
import Testing

@testable import Member

@Suite("Comparing the members' stores") struct ComparisonDeskTests {
    private static let start = Instant.zero + .seconds(100)
    private static let three = Configuration(
        voters: [1, 2, 3].map { ProcessID($0) }, learners: [ProcessID(4)])

    private func desk(_ found: [UInt64: UInt64], at slot: Slot = Slot(7)) -> ComparisonDesk {
        var desk = ComparisonDesk(every: .seconds(10), atStart: false, now: Self.start)
        desk.begin(at: Slot(7), now: Self.start)
        for (member, digest) in found {
            desk.note(StoreDigest(value: digest), at: slot, of: ProcessID(member))
        }
        return desk
    }

    @Test("whoever holds something else than most voters is to go, a learner too")
    func divergent() {
        #expect(desk([1: 5, 2: 5, 3: 5, 4: 5]).alarms(in: Self.three) == [])
        #expect(desk([1: 5, 2: 6, 3: 5]).alarms(in: Self.three) == [Alarm(member: 2, kind: .divergent)])
        #expect(desk([1: 5, 3: 5, 4: 6]).alarms(in: Self.three) == [Alarm(member: 4, kind: .divergent)])
        // A learner has no say in what is right.
        #expect(desk([1: 5, 2: 6, 4: 6]).alarms(in: Self.three) == [])
    }

    @Test(
        "where nobody can say who is right the whole cluster stops, and not before all have said what they hold"
    )
    func undecided() {
        let two = Configuration(voters: [1, 2].map { ProcessID($0) })
        #expect(desk([1: 5]).alarms(in: two) == [])
        #expect(desk([1: 5, 2: 6]).alarms(in: two) == [Alarm(member: 0, kind: .corrupt)])
        #expect(desk([1: 5, 2: 6, 3: 7]).alarms(in: Self.three) == [Alarm(member: 0, kind: .corrupt)])
    }

    @Test("an alarm that somebody lowers comes again only with another comparison")
    func lowered() {
        var desk = desk([1: 5, 2: 6, 3: 5])
        let alarm = Alarm(member: 2, kind: .divergent)
        let missing = [[], [alarm], []].map { desk.missingAlarms(in: Self.three, beside: $0) }
        #expect(missing == [[alarm], [], []])
        desk.begin(at: Slot(9), now: Self.start)
        for (member, digest) in [(1, 5), (2, 6), (3, 5)] as [(UInt64, UInt64)] {
            desk.note(StoreDigest(value: digest), at: Slot(9), of: ProcessID(member))
        }
        let again = desk.missingAlarms(in: Self.three, beside: [])
        #expect(again == [alarm])
    }

    @Test("what was found at another place in the log does not count")
    func otherSlot() { #expect(desk([1: 5, 2: 6, 3: 5], at: Slot(6)).alarms(in: Self.three) == []) }

    @Test("the leader asks at every interval, counted from the last comparison whoever asked for it")
    func interval() {
        var desk = desk([:])
        let asked = [(9, true), (10, false), (10, true), (11, true)].map { seconds, isLeading in
            desk.isDue(at: Self.start + .seconds(seconds), isLeading: isLeading)
        }
        #expect(asked == [false, false, true, false])
    }
}
