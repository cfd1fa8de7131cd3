import NIOCore
import NIOPosix

// The follower runs on a thread of its own, which may block.

func blocking<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) throws -> Value {
    try MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask(body).wait()
}

/// Reads from an asynchronous stream with a timeout, without losing what arrives later.
final class TimedReader<Value: Sendable> {
    private let read: @Sendable () async throws -> Value
    private let cancel: @Sendable () -> Void
    private var pending: EventLoopFuture<Value>?

    /// `cancel` ends the stream when the reader is released.
    init(cancel: @escaping @Sendable () -> Void, _ read: @escaping @Sendable () async throws -> Value) {
        (self.cancel, self.read) = (cancel, read)
    }

    deinit { cancel() }

    /// Nil if nothing has arrived in time.
    func next(within limit: TimeAmount) throws -> Value? {
        let future: EventLoopFuture<Value> =
            pending ?? MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask(read)
        let first: EventLoopPromise<Value?> = future.eventLoop.makePromise()
        let timer: Scheduled<Void> = future.eventLoop.scheduleTask(in: limit) { first.succeed(nil) }
        future.whenComplete { (result: Result<Value, any Error>) in
            timer.cancel()
            first.completeWith(result.map { $0 })
        }
        let value: Value? = try first.futureResult.wait()
        pending = value == nil ? future : nil
        return value
    }
}

/// Says when a periodic task is due, which it is at first.
struct Interval {
    private let length: TimeAmount
    private var next: NIODeadline = .distantPast

    init(_ length: TimeAmount) { self.length = length }

    mutating func isDue() -> Bool {
        guard NIODeadline.now() >= next else { return false }
        next = .now() + length
        return true
    }
}

/// A source that has stalled must not hold up the threads that serve large reads.
package func onOwnThread<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws
    -> Value
{
    let thread = NIOThreadPool(numberOfThreads: 1)
    thread.start()
    defer { thread.shutdownGracefully { _ in } }
    return try await thread.runIfActive(body)
}
