import Endpoints
import Listening
import NIOCore
import NIOPosix
import Synchronization

/// Hashes and judges passwords away from the event loops, and remembers which were right: a client that shows its password
/// again and again costs one hash.
final class PasswordDesk: Sendable {
    /// Passwords that are judged at a time; the machine is for others.
    private static let concurrentHashes = 2
    /// Right ones that it remembers.
    private static let knownLimit = 10_000

    private let cost: Int
    private let threads: ReadPool
    /// Of this process alone, so that what it remembers tells nobody anything.
    private let key = (0..<32).map { _ in UInt8.random(in: 0 ... .max) }
    private let known = Mutex<Set<[UInt8]>>([])

    init(cost: Int, _ threads: NIOThreadPool) {
        self.cost = PasswordHash.costs.contains(cost) ? cost : 10
        self.threads = ReadPool(threads, limit: Self.concurrentHashes)
    }

    /// Calls `done` on the event loop with the hash; with nil where there can be none.
    func hash(
        _ password: String, for client: ObjectIdentifier, on eventLoop: any EventLoop,
        _ done: @escaping ([UInt8]?) -> Void
    ) {
        let cost = cost
        run(for: client, on: eventLoop, done) { PasswordHash.make(password, cost: cost) }
    }

    /// Calls `done` on the event loop with whether the hash is the password's.
    func judge(
        _ password: String, _ hash: [UInt8], for client: ObjectIdentifier, on eventLoop: any EventLoop,
        _ done: @escaping (Bool) -> Void
    ) {
        let mark = MessageCode.make(of: hash + Array(password.utf8), key)
        if known.withLock({ $0.contains(mark) }) { return done(true) }
        run(for: client, on: eventLoop, done) { [self] in
            guard PasswordHash.matches(hash, password) else { return false }
            known.withLock { known in
                if known.count >= Self.knownLimit { known = [] }
                known.insert(mark)
            }
            return true
        }
    }

    private func run<Value: Sendable>(
        for client: ObjectIdentifier, on eventLoop: any EventLoop, _ done: @escaping (Value) -> Void,
        _ work: @escaping @Sendable () -> Value
    ) {
        let done = NIOLoopBound(done, eventLoop: eventLoop)
        threads.submit(for: client) {
            let value = work()
            done.eventLoop.execute { done.value(value) }
        }
    }
}
