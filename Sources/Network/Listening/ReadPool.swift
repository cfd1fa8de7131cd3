import Glibc
import NIOPosix
import Synchronization

/// Runs what would keep an event loop too long: large reads, and what is made of them.
///
/// Each client has at most one job running and its others wait behind it, and clients take turns, so that
/// nobody's reads wait for more than one of anybody else's.
package final class ReadPool: Sendable {
    package typealias Job = @Sendable () -> Void

    private struct State {
        /// Jobs that wait, by client; a client that has one running is here also when it has none waiting.
        var jobs: [ObjectIdentifier: [Job]] = [:]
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

    package func submit(for client: ObjectIdentifier, _ job: @escaping Job) {
        let startsWorker = state.withLock { state in
            if state.jobs[client] == nil {
                state.jobs[client] = [job]
                state.ready.append(client)
            } else {
                state.jobs[client]!.append(job)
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
        guard let (client, job) = next(after: finished) else { return }
        threads.submit { [self] state in
            // The system lets a thread that never sleeps keep its core for milliseconds, while a write waits.
            if finished != nil { sched_yield() }
            job()
            guard state == .cancelled else { return schedule(after: client) }
            // A pool that is shutting down runs its jobs as well, on the thread that submits them.
            var last = client
            while let (client, job) = next(after: last) {
                job()
                last = client
            }
        }
    }

    private func next(after finished: ObjectIdentifier?) -> (ObjectIdentifier, Job)? {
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
