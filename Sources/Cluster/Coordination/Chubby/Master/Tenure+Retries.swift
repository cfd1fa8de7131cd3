import Automata
import ChubbyProtocol

// The ledger refuses every command while a CORRUPT alarm is raised. A client repeats its own calls, but no
// client repeats the cleanups that the master starts, so the master must: otherwise a lock stays held.
extension Tenure {
    /// A cleanup that the ledger has refused. Repeating one is harmless.
    enum Cleanup: Sendable {
        case endSessions([UInt64], haveFailed: Bool)
        case endDelay(CellPath, number: UInt64)
        case deleteEphemeral(CellPath)
    }

    private static let retryInterval: TimeSpan = .seconds(1)

    mutating func retryRefusedCleanups() {
        guard !refusedCleanups.isEmpty, now >= nextCleanupRetry else { return }
        nextCleanupRetry = now + Self.retryInterval
        for cleanup in exchange(&refusedCleanups, with: []) {
            switch cleanup {
            case .endSessions(let ids, let haveFailed):
                end(ids.map { (id: $0, link: nil) }, haveFailed: haveFailed)
            case .endDelay(let path, let number): endDelay(of: path, number: number)
            case .deleteEphemeral(let path): unused.append(path)
            }
        }
    }

    mutating func endDelay(of path: CellPath, number: UInt64) {
        propose(.endDelay(path, number: number), for: .delay(path, number: number))
    }
}
