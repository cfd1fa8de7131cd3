import Coordination

/// The etcd keys that mirror ZooKeeper's znodes. Clients must not write them, because the mirror would undo the write.
///
/// Frontends check this before they propose. A refusal in the state machine would make members of different releases
/// diverge.
package struct MirroredKeys {
    package static let refusalReason: String =
        "the write touches keys that mirror ZooKeeper's znodes; change the znode, or use keys outside --zookeeper-mirror"

    private let range: KeyRange

    /// Nil for an empty prefix, which means that there is no mirror.
    package init?(prefix: [UInt8]) {
        guard !prefix.isEmpty else { return nil }
        let slash = UInt8(ascii: "/")
        range = KeyRange(key: prefix + [slash], end: prefix + [slash + 1])
    }

    /// Nil if the cluster has no mirror.
    package init?(in view: any OrderedReader) throws { self.init(prefix: try TreeReader(view).mirror()) }

    /// Both branches of a transaction count, because the comparison is evaluated later.
    package func areWritten(by command: KeyValueCommand) -> Bool {
        switch command {
        case .put(let put): areWritten(byOperation: .put(put))
        case .delete(let deletion): areWritten(byOperation: .delete(deletion))
        case .transaction(let transaction): areWritten(byOperation: .transaction(transaction))
        case .compact: false
        }
    }

    private func areWritten(byOperation operation: KeyValueTransaction.Operation) -> Bool {
        switch operation {
        case .put(let put): range.contains(put.key)
        case .delete(let deletion): range.contains(deletion.range.key) || deletion.range.contains(range.key)
        case .transaction(let nested):
            (nested.success + nested.failure).contains(where: areWritten(byOperation:))
        case .range: false
        }
    }

    /// A key that a client has written and that a new mirror here would overwrite or delete.
    package func firstClientKey(in view: any OrderedReader) throws -> [UInt8]? {
        let current: MirroredKeys? = try MirroredKeys(in: view)
        var found: [UInt8]?
        try KeyValueReader(view).visitKeys(atOrAfter: range.key) { (key: [UInt8]) in
            guard range.contains(key) else { return false }
            if current?.range.contains(key) != true { found = key }
            return found == nil
        }
        return found
    }
}
