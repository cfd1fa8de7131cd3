import Automata
import Coordination
import Member
import Synchronization

/// A thread for batches that take longer than the replica thread may be kept from its other duties: those of a
/// heavy load, or one that deletes very many keys. It also removes all compacted history, a step at a time. While it has a
/// batch or a step, nobody else writes to the store.
final class ApplyThread: Sendable {
    private enum Work: @unchecked Sendable {
        /// The applier is a value, and the member's own stays as it is until the batch is back.
        case batch(Applier)
        case compaction(Applier, units: Int)
        case stop
    }

    private let mailbox = Mailbox<Work>(capacity: .max)
    private let store: CurrentStore
    private let meter: StorageMeter
    private let host: Mailbox<HostInput>
    private let writing = Mutex<Void>(())

    init(store: CurrentStore, meter: StorageMeter, host: Mailbox<HostInput>) {
        self.store = store
        self.meter = meter
        self.host = host
    }

    func apply(_ applier: Applier) { mailbox.send(.batch(applier)) }
    func removeCompacted(_ applier: Applier, units: Int) { mailbox.send(.compaction(applier, units: units)) }
    /// Lets the thread finish what it has and end.
    func stop() { mailbox.send(.stop) }

    /// Runs `body` on the caller's thread, between two of this thread's transactions.
    func excludingWrites<R>(_ body: () throws -> R) rethrows -> R {
        try writing.withLock { _ in
            // The lock guards no state that the result could take along.
            nonisolated(unsafe) let result: R = try body()
            return result
        }
    }

    /// The body of the thread.
    func run() {
        var works: [Work] = []
        while true {
            mailbox.take(into: &works, until: nil)
            for work in works {
                switch work {
                case .stop: return
                case .batch(let applier):
                    let begun = MonotonicClock.now()
                    let result = write { try applier.batch(in: $0) }
                    host.send(.batchApplied(result, took: MonotonicClock.now().since(begun)))
                case .compaction(let applier, let units):
                    host.send(.compactionStepEnded(write { try applier.compaction(in: $0, limit: units) }))
                }
            }
            // What they hold is not kept until there is something else to do.
            works.removeAll()
        }
    }

    private func write<R>(_ body: (any OrderedTransaction) throws -> R) -> Result<R, any Error> {
        excludingWrites { Result { try meter.write(to: store.store, body) } }
    }
}
