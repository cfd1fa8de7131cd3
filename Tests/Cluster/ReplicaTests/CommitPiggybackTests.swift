import Automata
import Paxos
import Testing

@testable import Replica

@Suite("Followers learn what is chosen from the next write") struct CommitPiggybackTests {
    private let leader = ProcessID(1)
    private var cluster = Cluster.started(3) {
        $0.commitPiggyback = .init(shortPause: .milliseconds(2), runLength: 3, maxDelay: .milliseconds(5))
        $0.secondQuestionDelay = .milliseconds(50)
    }
    private var proposals: UInt64 = 0

    init() {
        cluster.elect(1)
        cluster.now = cluster.now + .milliseconds(10)
    }

    /// How many entries each follower has yet to apply.
    private var lag: [Int] { [2, 3].map { cluster[1].applied.count - cluster[$0].applied.count } }

    private var timerDue: Instant? { cluster[1].timers.first { $0.timer == .secondQuestion }?.due }

    private mutating func write(after milliseconds: UInt64 = 1, at process: UInt64 = 1) {
        cluster.now = cluster.now + .milliseconds(milliseconds)
        proposals += 1
        cluster.propose("entry", proposals, at: process)
        cluster.settle()
    }

    private mutating func beginRun() {
        for _ in 0..<3 {
            write()
            #expect(lag == [0, 0])
        }
        write()
        #expect(lag == [1, 1])
    }

    /// Fires the leader's timer until it is no longer set, and returns how long that took.
    private mutating func awaitTimer() -> TimeSpan {
        let start = cluster.now
        for _ in 0..<10 {
            guard let due = timerDue else { break }
            cluster.now = max(due, cluster.now)
            cluster.fire(.secondQuestion, at: leader)
            cluster.settle()
        }
        return cluster.now.since(start)
    }

    @Test("writes with long pauses are never delayed")
    mutating func longPauses() {
        for _ in 0..<10 {
            write(after: 2)
            #expect(lag == [0, 0] && timerDue == nil)
        }
    }

    @Test("the last write of a run reaches the followers after the longest delay, which ends the run")
    mutating func endOfRun() {
        beginRun()
        for _ in 0..<3 { write() }
        #expect(lag == [1, 1])
        #expect(awaitTimer() == .milliseconds(5) && lag == [0, 0])
        beginRun()
    }

    @Test("one long pause ends a run")
    mutating func longPause() {
        beginRun()
        write(after: 3)
        #expect(lag == [0, 0])
    }

    @Test("a follower whose client waits is told at once")
    mutating func waitingClient() {
        beginRun()
        write(at: 2)
        #expect(lag == [0, 1])
        cluster.step(.readRequested(ReadID(1)), at: ProcessID(3))
        cluster.settle()
        #expect(lag == [0, 0] && cluster.violations.isEmpty)
    }

    @Test("a later deadline of a read does not postpone the message")
    mutating func sharedTimer() {
        for _ in 0..<3 { write() }
        cluster.step(.readRequested(ReadID(1)), at: leader)
        cluster.settle()
        #expect(timerDue == cluster.now + .milliseconds(50))
        write()
        #expect(lag == [1, 1] && awaitTimer() == .milliseconds(5) && lag == [0, 0])
    }

    @Test("a leader that hands over delays nothing")
    mutating func transfer() {
        beginRun()
        cluster.step(.transferRequested(to: ProcessID(2)), at: leader)
        cluster.deliverAll(1, 3)
        #expect(lag[1] == 0)
    }
}
