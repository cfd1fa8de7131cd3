import Glibc
import NIOCore
import NIOPosix
import Synchronization

/// Gives each running script check a thread of its own, so that a slow script does not delay the others.
final class ScriptThreads: Sendable {
    static let shared = ScriptThreads()
    /// Each running script also holds a file descriptor, so scripts get a part of those that are reserved for files.
    /// Further scripts wait for the least busy thread.
    private static let maxThreads: Int = min(1024, max(32, descriptors / 32))

    private static var descriptors: Int { sysconf(Int32(_SC_OPEN_MAX)) }

    private let threads: Mutex<[(pool: NIOThreadPool, jobs: Int)]> = Mutex([])

    func run(on loop: any EventLoop, _ script: @escaping @Sendable () -> Probe.Result) -> EventLoopFuture<
        Probe.Result
    > {
        let (index, pool): (Int, NIOThreadPool) = threads.withLock { threads in
            if threads.count < Self.maxThreads, threads.allSatisfy({ $0.jobs > 0 }) {
                let pool = NIOThreadPool(numberOfThreads: 1)
                pool.start()
                threads.append((pool, 0))
            }
            let jobs: [Int] = threads.map(\.jobs)
            let index: Int = jobs.indices.min { jobs[$0] < jobs[$1] } ?? 0
            threads[index].jobs += 1
            return (index, threads[index].pool)
        }
        return pool.runIfActive(eventLoop: loop, script).always { _ in
            self.threads.withLock { $0[index].jobs -= 1 }
        }
    }
}
