import ConsulDialect
import Listening
import NIOCore
import NIOPosix
import Synchronization

/// Converts the bodies of responses to another encoding. Large ones are converted on worker threads, and only once for
/// the blocking queries that share them. Thread-safe.
final class ResponseConverter: Sendable {
    private struct Entry {
        weak var body: (any AnyObject & Sendable)?
        let key: String
        let converted: any Sendable
    }

    private static let maxInlineBytes: Int = 16 << 10
    private static let maxCachedBytes: Int = 8 << 20
    private static let maxEntries: Int = 8

    private let pool: ReadPool
    private let cache = Mutex<[Entry]>([])
    private let isStopped = Mutex<Bool>(false)

    init(_ threads: NIOThreadPool) { pool = ReadPool(threads, limit: 2) }

    /// No completion is called afterward, so the event loops may shut down.
    func stop() { isStopped.withLock { $0 = true } }

    /// - Parameters:
    ///   - key: identifies `conversion`.
    ///   - completion: is called on the channel's event loop, possibly at once.
    func convert<Output: Sendable>(
        _ response: APIResponse, key: String, for channel: any Channel,
        _ conversion: @escaping @Sendable (APIResponse) -> Output, completion: @escaping (Output) -> Void
    ) {
        guard response.encodedByteCount > Self.maxInlineBytes else { return completion(conversion(response)) }
        let bound = NIOLoopBound(completion, eventLoop: channel.eventLoop)
        pool.submit(for: ObjectIdentifier(channel)) { [self] in
            guard channel.isActive else { return }
            let body: (any AnyObject & Sendable)? =
                response.encodedByteCount <= Self.maxCachedBytes ? response.sharedBody : nil
            let known: Output? = cache.withLock {
                $0.removeAll { $0.body == nil }
                return $0.first { body != nil && $0.body === body && $0.key == key }?.converted as? Output
            }
            let output: Output = known ?? conversion(response)
            if known == nil, let body {
                cache.withLock {
                    $0 = $0.suffix(Self.maxEntries - 1) + [Entry(body: body, key: key, converted: output)]
                }
            }
            isStopped.withLock { if !$0 { bound.eventLoop.execute { bound.value(output) } } }
        }
    }
}
