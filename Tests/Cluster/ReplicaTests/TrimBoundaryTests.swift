import Automata
import Paxos
import Testing

@testable import Replica

@Suite("Phase 1 at the boundaries of a trimmed log") struct TrimBoundaryTests {
    private static let ballot = Ballot(round: 2, process: ProcessID(1))
    private static let configuration = Configuration(voters: [ProcessID(1), ProcessID(2), ProcessID(3)])

    /// The candidate knows that the slots up to 4 are committed.
    private var preparing = Preparing(
        ballot, in: configuration, own: AcceptedChunk(first: Slot(5), entries: [], runs: []),
        ownRecord: .none,
        successorOf: nil)

    private mutating func take(floor: UInt64, last: UInt64, first: UInt64, count: Int) -> Preparing.Next {
        var acceptor = Acceptor()
        let entries = [Entry](repeating: .noop, count: Int(first) - 1 + count)
        _ = acceptor.accept(Ballot(round: 1, process: ProcessID(2)), first: Slot(1), entries: entries)
        let promise = ReplicaMessage.Promise(
            ballot: Self.ballot, epoch: Self.configuration.epoch, chosenUpTo: Slot(floor), floor: Slot(floor),
            last: Slot(last), chunk: acceptor.accepted.chunk(from: Slot(first), bytesLimit: .max))
        return preparing.take(promise, at: 0, chosenUpTo: Slot(4), hasLearnt: false)
    }

    @Test("an acceptor that has trimmed only what the candidate knows is counted")
    mutating func atTheFloor() { #expect(take(floor: 4, last: 5, first: 5, count: 1) == .conclude) }

    @Test("one more trimmed slot needs a checkpoint", arguments: [5, 6] as [UInt64])
    mutating func belowTheFloor(last: UInt64) {
        #expect(take(floor: 5, last: last, first: 5, count: 0) == .checkpoint)
    }

    @Test("an acceptor is counted only when its last slot is reported")
    mutating func lastSlot() {
        #expect(take(floor: 4, last: 6, first: 5, count: 1) == .pull)
        #expect(take(floor: 4, last: 6, first: 6, count: 1) == .conclude)
    }

    @Test("an acceptor that trims between two parts of its report is not counted before a checkpoint")
    mutating func trimsMeanwhile() {
        #expect(take(floor: 4, last: 6, first: 5, count: 1) == .pull)
        #expect(take(floor: 5, last: 6, first: 6, count: 1) == .checkpoint)
    }

    @Test("a checkpoint goes to exactly those that lack a trimmed slot", arguments: [3, 4, 5] as [UInt64])
    func checkpoint(behind: UInt64) {
        var replica = Replica(
            settings: .init(process: ProcessID(2)),
            recovered: ReplicaDurableState(storedUpTo: Slot(5), Self.configuration))
        var outputs: [ReplicaOutput] = []
        replica.onCheckpointWanted(behind: Slot(behind), from: ProcessID(1), &outputs)
        #expect(outputs.count == (behind < 5 ? 1 : 0))
    }
}
