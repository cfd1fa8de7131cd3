import Synchronization
import SynodClient

/// A client with default settings that tries until it has held its lock once.
final class Contender: Sendable {
    private let number: String
    private let lock: String
    private let endpoints: [String]
    /// Applies to etcd. A cell's master sets the length of its leases.
    private let ttl: Duration
    private let hasHeld = Atomic(false)

    init(number: String, lock: String, endpoints: [String], ttl: Duration) {
        (self.number, self.lock, self.endpoints, self.ttl) = (number, lock, endpoints, ttl)
    }

    func run(usesCell: Bool) async {
        while !Task.isCancelled, !hasHeld.load(ordering: .relaxed) {
            do {
                if usesCell {
                    let cell = try await Cell(endpoints: endpoints)
                    try await cell.withLock("/ls/local/\(lock)") { _ in try await self.hold() }
                } else {
                    let client = try EtcdClient(endpoints: endpoints)
                    try await client.withLock(lock, ttl: ttl) { _ in try await self.hold() }
                }
            } catch {
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }

    private func hold() async throws {
        try Task.checkCancellation()
        hasHeld.store(true, ordering: .relaxed)
        LockContenders.report(number, "held")
        try await withTaskCancellationHandler {
            while true { try await Task.sleep(for: .seconds(3600)) }
        } onCancel: {
            LockContenders.report(number, "notice")
        }
    }
}
