import NIOCore
import Synchronization

/// A large response that a worker thread has to convert, for example to JSON or gzip, before it is written.
///
/// Until then it counts against `--max-buffered-bytes`. Used on the connection's event loop only.
package final class PendingResponse {
    /// The queued job refers to the bytes through this object, so that `discard` frees them at once.
    private final class Storage: Sendable {
        let bytes: Mutex<[UInt8]?>

        init(_ bytes: [UInt8]) { self.bytes = Mutex(bytes) }
    }

    private let storage: Storage
    private let byteCount: Int
    private var meter: ConnectionMeter?
    private var isDiscarded: Bool = false

    /// Counts all `byteCount` bytes at once. `append` adds those that follow `bytes`.
    package init(_ bytes: [UInt8] = [], byteCount: Int, meter: ConnectionMeter?) {
        storage = Storage(bytes)
        self.byteCount = byteCount
        self.meter = meter
        meter?.setPendingResponseBytes(byteCount)
    }

    package func append(_ piece: [UInt8]) {
        storage.bytes.withLock { bytes in
            bytes?.reserveCapacity(byteCount)
            bytes?.append(contentsOf: piece)
        }
    }

    /// Runs `conversion` on the pool and then `completion` on the event loop, unless the response is
    /// discarded first.
    package func convert<Output: Sendable>(
        in pool: ReadPool, for client: ObjectIdentifier, on eventLoop: any EventLoop,
        _ conversion: @escaping @Sendable ([UInt8]) -> Output, completion: @escaping (Output) -> Void
    ) {
        let bound = NIOLoopBound((response: self, completion: completion), eventLoop: eventLoop)
        pool.submit(for: client, deliveringTo: eventLoop) { [storage, byteCount] in
            guard let bytes = storage.bytes.withLock({ $0.take() }) else { return }
            precondition(bytes.count == byteCount, "the response is incomplete")
            let output = conversion(bytes)
            eventLoop.execute {
                guard !bound.value.response.isDiscarded else { return }
                bound.value.response.discard()
                bound.value.completion(output)
            }
        }
    }

    /// Frees the bytes and stops counting them.
    package func discard() {
        isDiscarded = true
        storage.bytes.withLock { $0 = nil }
        meter?.setPendingResponseBytes(0)
        meter = nil
    }
}
