import Runtime
import ZooKeeperDialect

/// Where an Apache ZooKeeper has left its data.
struct ApacheDirectories: Equatable, Sendable {
    let data: String
    /// Nil where its transactions lie beside its snapshots.
    let log: String?

    /// Makes of them the data directory of a first member. `notice` is told what the operator should know.
    func restore(_ options: ServerOptions, notice: (String) -> Void) throws -> Restoration {
        var found: ApacheData = try ApacheData(directory: data, logDirectory: log)
        return try found.restore(options, notice: notice)
    }
}

extension ApacheData {
    mutating func restore(_ options: ServerOptions, notice: (String) -> Void) throws -> Restoration {
        let restored = try Restoration.restore(options) { store in
            let (nodes, digest) = try fill(store)
            return .init(revision: revision, entries: UInt64(nodes), digest: digest)
        }
        for sentence in notices { notice(sentence) }
        return restored
    }
}
