import NIOCore
import Synchronization

/// The leases of a client's locks and other recipes: one for each TTL, which lasts for as long as anything uses it.
final class LeasePool: Sendable {
    private struct Use {
        /// Nil once the lease is retired.
        var seconds: Int64?
        var keys: Set<[UInt8]> = []
        var users: Int = 0
        var lastNumber: Int = 0
    }

    private struct State {
        var current: [Int64: SharedLease] = [:]
        var uses: [ObjectIdentifier: Use] = [:]
    }

    private let state: Mutex<State> = Mutex(State())

    /// Each call needs one `leave`.
    func join(seconds: Int64, of client: EtcdClient) -> SharedLease {
        state.withLock { state in
            let lease: SharedLease = state.current[seconds] ?? SharedLease(seconds: seconds, of: client)
            state.current[seconds] = lease
            state.uses[ObjectIdentifier(lease), default: Use(seconds: seconds)].users += 1
            return lease
        }
    }

    /// Reserves `base` as a key, or `base-NUMBER` if another user of the lease has it.
    func reserveKey(_ base: String, in lease: SharedLease) -> [UInt8] {
        update(lease) { use in
            if use.keys.insert(base.storedBytes).inserted { return base.storedBytes }
            use.lastNumber += 1
            return "\(base)-\(use.lastNumber)".storedBytes
        }
    }

    /// Call it only if the key is gone, and no request about it can still take effect.
    func free(_ key: [UInt8], in lease: SharedLease) { update(lease) { _ = $0.keys.remove(key) } }

    /// Gives the lease no further users, so that it ends with the present ones.
    func retire(_ lease: SharedLease) { state.withLock { Self.retire(lease, in: &$0) } }

    /// Returns true for the last user, who must end the lease. With `onlyIfLast`, any other user stays.
    func leave(_ lease: SharedLease, onlyIfLast: Bool = false) -> Bool {
        state.withLock { state in
            guard state.uses[ObjectIdentifier(lease)]?.users == 1 else {
                if !onlyIfLast { state.uses[ObjectIdentifier(lease)]?.users -= 1 }
                return false
            }
            Self.retire(lease, in: &state)
            state.uses[ObjectIdentifier(lease)] = nil
            return true
        }
    }

    private func update<Result: Sendable>(_ lease: SharedLease, _ body: (inout Use) -> Result) -> Result {
        state.withLock { body(&$0.uses[ObjectIdentifier(lease), default: Use()]) }
    }

    private static func retire(_ lease: SharedLease, in state: inout State) {
        guard let seconds: Int64 = state.uses[ObjectIdentifier(lease)]?.seconds.take() else { return }
        state.current[seconds] = nil
    }
}

/// A lease of the pool, which is granted and renewed in the background.
final class SharedLease: Sendable {
    let granted: Promise<Lease> = Promise()
    /// Why the lease is no longer renewed.
    let end: Promise<any Error> = Promise()
    private let client: EtcdClient

    fileprivate init(seconds: Int64, of client: EtcdClient) {
        self.client = client
        // Later users wait for the same grant, so a short deadline of the first must not apply to it.
        let deadline: NIODeadline = max(
            client.settings.deadline, .now() + TimeAmount(bounding: client.settings.timeout))
        whileAlive { [self] in
            do {
                let lease: Lease = try await Deadline.$current.withValue(deadline) {
                    try await client.grantLease(seconds: seconds)
                }
                granted.complete(.success(lease))
                try await client.keepAlive(lease)
            } catch {
                fail(error)
            }
        }
    }

    func fail(_ error: any Error) {
        client.leases.retire(self)
        granted.complete(.failure(error))
        end.complete(.success(error))
    }

    /// Runs `body` in the background, and cancels it at the end of the lease.
    func whileAlive(_ body: @escaping @Sendable () async throws -> Void) {
        let clock: any ClientClock = client.clock
        // Renewals must not wait behind a burst of other tasks.
        clock.spawn(priority: .high) { [end] in try await clock.race(body) { throw try await end.value() } }
    }

    /// Stops the renewals and deletes all keys of the lease.
    func revoke() async {
        let isGranted: Bool = granted.isCompleted
        fail(CancellationError())
        guard isGranted, let lease: Lease = try? await granted.value() else { return }
        await client.revokeSoon(lease)
    }
}
