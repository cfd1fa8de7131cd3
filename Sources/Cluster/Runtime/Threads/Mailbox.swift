import Automata
import CLinux
import Glibc
import Synchronization

/// A bounded queue from any number of threads to one, which takes everything that is queued at once.
///
/// A producer wakes the consumer only when it sleeps, so that under load nobody makes a system call. Where the consumer
/// allows visits a producer may do the work of a single message itself while the consumer sleeps, which saves waking it
/// and whoever waits for what comes of it.
///
/// The consumer sleeps on a futex of its own: a condition variable takes two to three system calls for each
/// message when little is in flight. Visits that hold up other producers are tried less and less often.
final class Mailbox<Message: Sendable>: @unchecked Sendable {
    /// Does a message's work in the consumer's place, and says until when the consumer may sleep after that.
    typealias Visit = @Sendable (Message) -> Instant

    private struct State {
        var queue: [Message] = []
        var isConsumerAsleep = false
        /// Until when it would sleep if nobody woke it.
        var sleepsUntil: Instant?
        /// A producer is in the consumer's place; the consumer waits until it has gone.
        var isVisited = false
        /// The consumer is to look at what it has to do, though nothing is queued.
        var isRecalled = false
        var isClosed = false
        var visit: Visit?
        var visits = Backoff()
        /// When a visit ended that took longer than `shortVisit`, until it is known whether anybody waited for that.
        var longVisitEnded: Instant?
    }

    private let state = Mutex(State())
    /// Counts wake-ups, and is what the consumer sleeps on. Written with `state` locked.
    private let wakeUps: UnsafeMutablePointer<UInt32>
    /// Before the consumer sleeps it lets other threads run, of which one may be about to send: that saves the sleep and
    /// the wake-up. Where it finds nothing it is tried ever more seldom. The consumer's own.
    private var yields = Backoff()
    /// What `offer` observes; `send` does not, because what it carries must not be lost.
    private let capacity: Int

    init(capacity: Int) {
        self.capacity = capacity
        wakeUps = .allocate(capacity: 1)
        wakeUps.initialize(to: 0)
    }

    deinit { wakeUps.deallocate() }

    /// Queues a message whatever the queue holds: for what is bounded elsewhere.
    func send(_ message: Message) { _ = enqueue(isOffer: false) { $0.append(message) } }

    /// Queues several messages with one wake-up.
    func send(contentsOf messages: [Message]) {
        guard !messages.isEmpty else { return }
        _ = enqueue(isOffer: false) { $0.append(contentsOf: messages) }
    }

    /// Queues a message unless the queue is at its capacity or closed; the caller says what happens then.
    func offer(_ message: Message) -> Bool { enqueue(isOffer: true) { $0.append(message) } }

    private func enqueue(isOffer: Bool, _ append: (inout [Message]) -> Void) -> Bool {
        let (isQueued, wakes) = state.withLock { state in
            if isOffer, state.isClosed || state.queue.count >= capacity { return (false, false) }
            append(&state.queue)
            let wakes = state.isConsumerAsleep
            if wakes { wake(&state) }
            return (true, wakes)
        }
        if wakes { linux_futex_wake(wakeUps) }
        return isQueued
    }

    /// The lock is held; the call of the system comes after it.
    private func wake(_ state: inout State) {
        state.isConsumerAsleep = false
        wakeUps.pointee &+= 1
    }

    // MARK: visits

    /// The consumer says, before it takes anything, that a producer may do its work while it sleeps.
    func allowVisits(_ visit: @escaping Visit) { state.withLock { $0.visit = visit } }

    /// Does the message's work on the caller's thread when the consumer sleeps and this has served of late, and queues it
    /// otherwise: like `offer`, or like `send` what must not be lost.
    @discardableResult
    func bring(_ message: Message, mayBeLost: Bool = true) -> Bool {
        let begun = MonotonicClock.now()
        let visit: Visit? = state.withLock { state in
            // What the log brings comes when the disk is ready, and has waited for nobody here.
            if mayBeLost, let ended = state.longVisitEnded {
                state.longVisitEnded = nil
                state.visits.found(ended + Self.soon < begun)
            }
            guard state.isConsumerAsleep, state.queue.isEmpty, !state.isClosed, let visit = state.visit,
                state.visits.areDue()
            else { return nil }
            state.isConsumerAsleep = false
            state.isVisited = true
            return visit
        }
        guard let visit else { return enqueue(isOffer: mayBeLost) { $0.append(message) } }
        endVisit(begun: begun, mayConsumerSleepUntil: visit(message))
        return true
    }

    private func endVisit(begun: Instant, mayConsumerSleepUntil instant: Instant) {
        let now = MonotonicClock.now()
        let wakes = state.withLock { state in
            state.isVisited = false
            if state.queue.isEmpty, Self.shortVisit < now.since(begun) {
                state.longVisitEnded = now
            } else {
                state.visits.found(state.queue.isEmpty)
            }
            state.isConsumerAsleep = true
            let isCalled = state.sleepsUntil.map { instant < $0 } ?? true
            guard isCalled || state.isRecalled || !state.queue.isEmpty else { return false }
            state.isRecalled = true
            wake(&state)
            return true
        }
        if wakes { linux_futex_wake(wakeUps) }
    }

    /// Nobody minds having waited for a visit that is no longer.
    private static var shortVisit: TimeSpan { TimeSpan(nanoseconds: 40_000) }
    /// Who comes within that after a longer one has waited for its end, on the same thread.
    private static var soon: TimeSpan { TimeSpan(nanoseconds: 50_000) }

    /// The consumer takes what is queued for the last time.
    func close(into messages: inout [Message]) {
        messages.removeAll(keepingCapacity: true)
        state.withLock { state in
            state.isClosed = true
            swap(&state.queue, &messages)
        }
    }

    /// Replaces `messages` by everything that is queued. When nothing is, waits for it until `deadline`, or
    /// for ever when that is nil; `messages` is empty when nothing came. For the consumer only.
    func take(into messages: inout [Message], until deadline: Instant?) {
        messages.removeAll(keepingCapacity: true)
        if deadline != .zero, state.withLock({ $0.queue.isEmpty }), yields.areDue() {
            sched_yield()
            yields.found(state.withLock { !$0.queue.isEmpty })
        }
        while true {
            let sleep: (count: UInt32, deadline: Instant?)? = state.withLock { state in
                // Whoever is in its place wakes the consumer, if only because of its deadline.
                if state.isVisited {
                    state.isRecalled = true
                    return (wakeUps.pointee, nil)
                }
                guard state.queue.isEmpty, !state.isRecalled, deadline != .zero else {
                    (state.isConsumerAsleep, state.isRecalled) = (false, false)
                    swap(&state.queue, &messages)
                    return nil
                }
                (state.isConsumerAsleep, state.sleepsUntil) = (true, deadline)
                return (wakeUps.pointee, deadline)
            }
            guard let sleep else { return }
            if !awaitWakeUp(after: sleep.count, until: sleep.deadline) {
                state.withLock { $0.isRecalled = true }
            }
        }
    }

    /// Whether the deadline has not passed.
    private func awaitWakeUp(after count: UInt32, until deadline: Instant?) -> Bool {
        guard let deadline else {
            _ = linux_futex_wait(wakeUps, count, nil)
            return true
        }
        let waking = MonotonicClock.waking(at: deadline).nanoseconds
        var time = timespec(
            tv_sec: Int(waking / 1_000_000_000), tv_nsec: Int(waking % 1_000_000_000))
        return linux_futex_wait(wakeUps, count, &time) != ETIMEDOUT
    }
}
