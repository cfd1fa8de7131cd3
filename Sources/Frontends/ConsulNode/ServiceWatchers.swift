import ConsulWire
import NIOCore
import Synchronization

/// The blocking queries that wait for a change of one of an agent's services. Thread-safe.
package final class ServiceWatchers: Sendable {
    private let waiting: Mutex<[ItemKey: [ObjectIdentifier: EventLoopPromise<Void>]]> = Mutex([:])

    /// Completes the promise at the next change. The caller ends the wait by completing it earlier.
    package func add(_ promise: EventLoopPromise<Void>, for service: ItemKey) {
        let id = ObjectIdentifier(promise.futureResult)
        waiting.withLock { $0[service, default: [:]][id] = promise }
        promise.futureResult.whenComplete { _ in
            self.waiting.withLock { waiting in
                waiting[service]?[id] = nil
                if waiting[service]?.isEmpty == true { waiting[service] = nil }
            }
        }
    }

    func wake(_ service: ItemKey) {
        let woken: [ObjectIdentifier: EventLoopPromise<Void>]? = waiting.withLock {
            $0.removeValue(forKey: service)
        }
        for promise in (woken ?? [:]).values { promise.succeed() }
    }
}
