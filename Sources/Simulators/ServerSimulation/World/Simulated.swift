/// Isolates everything in a run. Its tasks execute in order on the calling thread, so they interleave the same way every time.
@globalActor actor Simulated {
    private final class QueueExecutor: SerialExecutor, TaskExecutor, @unchecked Sendable {
        var jobs: [UnownedJob] = []

        func enqueue(_ job: consuming ExecutorJob) { jobs.append(UnownedJob(job)) }
    }

    static let shared = Simulated()
    private static let executor = QueueExecutor()

    nonisolated var unownedExecutor: UnownedSerialExecutor { Self.executor.asUnownedSerialExecutor() }

    /// Use this in place of `Task`, which can pass through Swift's thread pool on its way back to this actor.
    static func start(_ body: @escaping @Simulated () async -> Void) {
        Task(executorPreference: executor) { await body() }
    }

    /// Runs `body`, which must end the process. Time advances whenever all tasks wait.
    static func run(_ body: @escaping @Simulated () async -> Void) -> Never {
        start(body)
        while true {
            while !executor.jobs.isEmpty {
                executor.jobs.removeFirst().runSynchronously(
                    isolatedTo: executor.asUnownedSerialExecutor(),
                    taskExecutor: executor.asUnownedTaskExecutor())
            }
            start { while executor.jobs.isEmpty { World.fireNextEvent() } }
        }
    }
}
