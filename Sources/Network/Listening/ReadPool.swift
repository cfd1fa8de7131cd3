import Glibc
import NIOCore
import NIOPosix
import Synchronization

/// Runs what would keep an event loop too long: large reads, and what is made of them.
///
/// Each client has at most one job running and its others wait behind it, and clients take turns, so that
/// nobody's reads wait for more than one of anybody else's.
package final class ReadPool: Sendable {
    package typealias Job = @Sendable () -> Void

    private struct Entry {
        let job: Job
        let eventLoop: (any EventLoop)?
    }

    private struct State {
        /// Jobs that wait, by client; a client that has one running is here also when it has none waiting.
        var jobs: [ObjectIdentifier: [Entry]] = [:]
        /// Clients with jobs and none running, the one that has waited longest first.
        var ready: [ObjectIdentifier] = []
        var workers = 0
    }

    private let state = Mutex(State())
    private let threads: NIOThreadPool
    private let limit: Int

    /// Jobs run on `threads`, at most `limit` at a time.
    package init(_ threads: NIOThreadPool, limit: Int) {
        self.threads = threads
        self.limit = limit
    }

    /// - Parameter eventLoop: the loop to which the job passes its result. The job counts as running until
    ///   that loop has handled the result, so results cannot accumulate in the task queue of a busy loop,
    ///   where no memory limit counts them.
    package func submit(
        for client: ObjectIdentifier, deliveringTo eventLoop: (any EventLoop)? = nil, _ job: @escaping Job
    ) {
        let entry = Entry(job: job, eventLoop: eventLoop)
        let startsWorker = state.withLock { state in
            if state.jobs[client] == nil {
                state.jobs[client] = [entry]
                state.ready.append(client)
            } else {
                state.jobs[client]!.append(entry)
            }
            guard state.workers < limit, !state.ready.isEmpty else { return false }
            state.workers += 1
            return true
        }
        guard startsWorker else { return }
        schedule(after: nil)
    }

    /// Runs one job and then queues for a thread again, so that pools that share the threads take turns.
    private func schedule(after finished: ObjectIdentifier?) {
        guard let (client, entry) = next(after: finished) else { return }
        threads.submit { [self] state in
            // The system lets a thread that never sleeps keep its core for milliseconds, while a write waits.
            if finished != nil { sched_yield() }
            entry.job()
            guard state == .cancelled else {
                guard let eventLoop = entry.eventLoop else { return schedule(after: client) }
                // An event loop runs its tasks in order, so this one follows the job's result.
                return eventLoop.execute { self.schedule(after: client) }
            }
            // A pool that is shutting down runs its jobs as well, on the thread that submits them.
            var last = client
            while let (client, entry) = next(after: last) {
                entry.job()
                last = client
            }
        }
    }

    private func next(after finished: ObjectIdentifier?) -> (ObjectIdentifier, Entry)? {
        state.withLock { state in
            if let finished {
                if state.jobs[finished]!.isEmpty {
                    state.jobs[finished] = nil
                } else {
                    state.ready.append(finished)
                }
            }
            guard !state.ready.isEmpty else {
                state.workers -= 1
                return nil
            }
            let client = state.ready.removeFirst()
            return (client, state.jobs[client]!.removeFirst())
        }
    }
}
