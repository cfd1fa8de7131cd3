import Automata
import Coordination
import Member
import Paxos
import Simulation

/// A read that waits until its key changes.
struct CatalogWait {
    /// Other watchers have ports below.
    static let firstPort: UInt64 = 1 << 33
    private static let watcher = WatcherID(1)

    let process: ProcessID
    let port: UInt64
    private let specification: WatchSpecification

    /// - Parameter revision: that at which the key was read.
    init(at process: ProcessID, port: UInt64, for key: [UInt8], after revision: Int64) {
        (self.process, self.port) = (process, port)
        var specification = WatchSpecification(range: CatalogKind.key.name(key), startRevision: revision + 1)
        (specification.space, specification.isOneShot) = (.catalog, true)
        self.specification = specification
    }

    func begin() -> CatalogClients.Asked {
        (process, .watchers(.ask([.watch(specification, Self.watcher)], port: port)))
    }

    private func isMeant(_ change: Change) -> Bool {
        change.space == .catalog && change.revision >= specification.startRevision
            && change.isAbout(specification.range.key)
    }

    /// Whether its key has changed.
    func isDue(_ history: [Change]) -> Bool { history.contains(where: isMeant) }

    /// It may end by nothing but the first change of its own key.
    func isEnded(by delivery: ServiceDelivery, _ history: [Change]) throws(Violation) -> Bool {
        guard case .events(_, let batch) = delivery else {
            if case .watchCompacted = delivery { return true }
            throw Violation(.watch, "\(delivery) for who waits for one key")
        }
        guard let told = batch.events.first else { return false }
        guard let first = history.first(where: isMeant), first.revision == told.revision,
            batch.events.allSatisfy(isMeant)
        else {
            throw Violation(
                .watch,
                "who waits for one key from \(specification.startRevision) on is woken by \(batch.events)")
        }
        return true
    }
}

extension Change {
    /// Whether a change of the catalog names this one thing, or a deleted tree that holds it. The first byte of a
    /// tree's name is part of the storage format.
    func isAbout(_ name: [UInt8]) -> Bool {
        key == name || key.first == 0x80 && name.starts(with: [CatalogKind.key.rawValue] + key.dropFirst())
    }
}
