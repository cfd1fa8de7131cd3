import Dispatch
import Synchronization

/// Runs the tasks of a test cluster one at a time, so that it can tell when all of them are waiting.
final class TestExecutor: TaskExecutor {
    private struct State {
        var jobs: ArraySlice<UnownedJob> = []
        var isRunning: Bool = false
        var idleWaiters: [CheckedContinuation<Void, Never>] = []
        /// Nil to run jobs in the order of their arrival.
        var random: UInt64?
    }

    private let state: Mutex<State>
    private let queue = DispatchQueue(label: "SynodTesting")

    init(seed: UInt64?) { state = Mutex(State(random: seed)) }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let wasRunning: Bool = state.withLock { state in
            state.jobs.append(job)
            return exchange(&state.isRunning, with: true)
        }
        if !wasRunning { queue.async { self.drain() } }
    }

    /// Returns when no task of this executor can run.
    func idle() async {
        await withCheckedContinuation { (waiter: CheckedContinuation<Void, Never>) in
            let isRunning: Bool = state.withLock { state in
                if state.isRunning { state.idleWaiters.append(waiter) }
                return state.isRunning
            }
            if !isRunning { waiter.resume() }
        }
    }

    private func drain() {
        while true {
            let (job, waiters): (UnownedJob?, [CheckedContinuation<Void, Never>]) = state.withLock { state in
                guard !state.jobs.isEmpty else {
                    (state.isRunning, state.jobs) = (false, [])
                    return (nil, exchange(&state.idleWaiters, with: []))
                }
                if state.random != nil {
                    let offset = Int(Self.next(&state.random) % UInt64(state.jobs.count))
                    state.jobs.swapAt(state.jobs.startIndex, state.jobs.startIndex + offset)
                }
                return (state.jobs.popFirst(), [])
            }
            guard let job else {
                for waiter in waiters { waiter.resume() }
                return
            }
            job.runSynchronously(on: asUnownedTaskExecutor())
        }
    }

    /// A linear congruential generator with Knuth's MMIX constants. Only its high bits are good.
    private static func next(_ state: inout UInt64?) -> UInt64 {
        let next: UInt64 = (state ?? 0) &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        state = next
        return next >> 33
    }
}
