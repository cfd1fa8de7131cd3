import Automata
import Coordination
import Glibc
import Member
import Paxos
import Synchronization

/// Executes a staged command on a thread of its own. Only the replica thread calls it.
final class CommandPreparer {
    private final class Cancellation: Sendable {
        let isRequested = Atomic<Bool>(false)
    }

    private static let unitsPerSlice: Int = 500

    /// The attempt that is running or has finished.
    private(set) var attempt: Slot?
    private var running: (thread: DedicatedThread, cancellation: Cancellation)?

    /// Cancels an earlier attempt. The result goes to `host`.
    func begin(
        _ attempt: Slot, host: Mailbox<HostInput>,
        _ prepare: @escaping @Sendable (WorkAllowance) throws -> PreparedCommand?
    ) {
        cancel()
        self.attempt = attempt
        let (earlier, cancellation): (DedicatedThread?, Cancellation) = (running?.thread, Cancellation())
        let thread = DedicatedThread(name: "synod-stage") {
            earlier?.join()
            let allowance = WorkAllowance {
                // The kernel lets a thread that never sleeps keep its core for milliseconds, while a write waits.
                sched_yield()
                return cancellation.isRequested.load(ordering: .relaxed) ? nil : Self.unitsPerSlice
            }
            // An error other than the cancellation happens again when the command is applied, and is handled there.
            host.send(.prepared(try? prepare(allowance), attempt: attempt))
        }
        running = (thread, cancellation)
    }

    func cancel() {
        attempt = nil
        running?.cancellation.isRequested.store(true, ordering: .relaxed)
    }

    /// Returns when no transaction is open any more.
    func stop() {
        cancel()
        running.take()?.thread.join()
    }
}
