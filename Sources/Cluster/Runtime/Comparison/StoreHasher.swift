import Automata
import Coordination
import Paxos

/// Computes the digest for a comparison on a thread of its own, using about a quarter of one CPU at most.
///
/// It is no slower than that because its view keeps the store from reusing pages. Only the latest comparison counts, so
/// a new request cancels the one in progress. Only the replica thread calls it.
final class StoreHasher {
    private struct Canceled: Error {}

    private static let workSlice: TimeSpan = .milliseconds(5)
    private static let pause: TimeSpan = .milliseconds(15)
    private static let accessesPerClockReading: Int = 16

    private var running: (thread: DedicatedThread, cancellation: Mailbox<Bool>)?

    /// Takes over the view. The result goes to `host`.
    func begin(_ view: any OrderedView, at slot: Slot, families: [any Space.Type], host: Mailbox<HostInput>) {
        running?.cancellation.send(true)
        let earlier: DedicatedThread? = running?.thread
        let cancellation: Mailbox<Bool> = Mailbox(capacity: .max)
        let thread = DedicatedThread(name: "synod-hash") {
            defer { view.close() }
            earlier?.join()
            do {
                let digest: StoreDigest = try Self.digest(of: view, families: families, cancellation)
                host.send(.digestTaken(digest, at: slot))
            } catch {
                host.note(failedReading: error)
            }
        }
        running = (thread, cancellation)
    }

    /// Returns when no view is open any more.
    func stop() {
        running?.cancellation.send(true)
        running?.thread.join()
        running = nil
    }

    static func digest(
        of view: any OrderedReader, families: [any Space.Type], _ cancellation: Mailbox<Bool>,
        slice: TimeSpan = workSlice
    ) throws -> StoreDigest {
        var accesses: Int = 0
        var sliceEnd: Instant = MonotonicClock.now() + slice
        let reader = PacedReader(view) {
            accesses += 1
            guard accesses.isMultiple(of: accessesPerClockReading), sliceEnd <= MonotonicClock.now() else {
                return
            }
            var signals: [Bool] = []
            cancellation.take(into: &signals, until: MonotonicClock.now() + pause)
            guard signals.isEmpty else { throw Canceled() }
            sliceEnd = MonotonicClock.now() + slice
        }
        return try StoreDigest(of: reader, families: families)
    }
}
