import NIOCore
import NIOPosix

/// Runs the requests that clients have sent ahead, in turn and for at most about a millisecond at a time.
/// Each event loop has one instance.
///
/// NIO polls its sockets only when no task is due. With a task or timer of its own for each connection, a few
/// clients that pipeline costly requests would always have one due, and no other client would be read.
final class BackloggedWork {
    private static let slice: TimeAmount = .milliseconds(1)
    private static let pause: TimeAmount = .microseconds(50)
    private nonisolated(unsafe) static let ofThread: ThreadSpecificVariable<BackloggedWork> = .init()

    private var jobs: CircularBuffer<() -> Void> = CircularBuffer()
    private var isScheduled: Bool = false

    /// Call this on `loop`. The job never runs during the call.
    static func submit(on loop: any EventLoop, _ job: @escaping () -> Void) {
        let work = ofThread.currentValue ?? BackloggedWork()
        if ofThread.currentValue == nil { ofThread.currentValue = work }
        work.jobs.append(job)
        work.schedule(on: loop)
    }

    private func schedule(on loop: any EventLoop) {
        guard !isScheduled, !jobs.isEmpty else { return }
        isScheduled = true
        loop.assumeIsolated().scheduleTask(in: Self.pause) { [self] in
            let end = NIODeadline.now() + Self.slice
            while let job = jobs.popFirst() {
                job()
                if NIODeadline.now() >= end { break }
            }
            isScheduled = false
            schedule(on: loop)
        }
    }
}
