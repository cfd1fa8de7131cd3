import Automata
import Coordination
import NIOCore
import Synchronization

/// Deletes expired ACL tokens while this server leads. They are refused from their expiry on, so this only frees
/// space. Thread-safe.
final class TokenReaper: Sendable {
    private struct Expiring: Sendable {
        let name: String
        let modified: Int64
        /// In seconds since 1970.
        let expiry: UInt64
    }

    private struct State {
        /// The token that expires first comes last.
        var queue: [Expiring] = []
        /// The index of the tokens that `queue` was made from. Nil forces another scan.
        var scannedIndex: Int64?
        var nextScan: Instant?
        var nextBatch: Instant = .zero
    }

    private static let scanInterval: TimeSpan = .seconds(30)
    private static let batchInterval: TimeSpan = .milliseconds(250)
    private static let maxBatch: Int = 256

    private let state = Mutex(State())

    /// Call it several times a second on the leader. Returns a command to submit.
    func onTick(_ server: ConsulServer, at now: Instant, on loop: any EventLoop) -> CatalogCommand? {
        guard server.access.settings.isOn, !server.isMigrating else { return nil }
        scanIfDue(server, at: now, on: loop)
        let due: [Expiring] = state.withLock { (state: inout State) in
            guard state.nextBatch <= now else { return [] }
            state.nextBatch = now + Self.batchInterval
            var due: [Expiring] = []
            while due.count < Self.maxBatch, let last = state.queue.last, last.expiry <= Timestamp.now {
                due.append(state.queue.removeLast())
                // The command may be lost.
                state.scannedIndex = nil
            }
            return due
        }
        guard !due.isEmpty else { return nil }
        // The index protects a new token with the same ID. One stale index would fail the whole batch.
        let unchanged: [Expiring]? = try? server.service.read { (view: any OrderedReader) in
            try due.filter { try CatalogReader(view).document(.token, $0.name)?.modified == $0.modified }
        }
        guard let unchanged, !unchanged.isEmpty else { return nil }
        return .changeDocuments(unchanged.map { .remove(.token, $0.name, index: UInt64($0.modified)) })
    }

    private func scanIfDue(_ server: ConsulServer, at now: Instant, on loop: any EventLoop) {
        let isDue: Bool = state.withLock { (state: inout State) in
            if let next: Instant = state.nextScan, now < next { return false }
            return exchange(&state.nextScan, with: now + Self.scanInterval) != nil
        }
        guard isDue,
            let index: Int64 = try? server.service.read({ try CatalogReader($0).documentsIndex(.token) }),
            index != state.withLock({ $0.scannedIndex })
        else { return }
        server.runIndexJob(on: loop) { (_, view: any OrderedReader) -> [Expiring] in
            try CatalogReader(view).documents(.token).compactMap { (token: CatalogDocument) -> Expiring? in
                guard let expiry: Int64 = try? RequestFields(.kept(token)).number("Expires"), expiry != 0
                else { return nil }
                return Expiring(name: token.name, modified: token.modified, expiry: UInt64(clamping: expiry))
            }.sorted { $0.expiry > $1.expiry }
        } completion: { [self] (found: [Expiring]?) in
            if let found { state.withLock { ($0.queue, $0.scannedIndex) = (found, index) } }
        }
    }
}
