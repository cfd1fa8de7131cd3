import Coordination

/// Counts requests by client and by key, in bounded memory.
package struct RequestTally: Sendable {
    package enum Kind: Sendable { case read, write, refused }

    package struct Counts: Equatable, Sendable {
        package var reads: Int = 0
        package var writes: Int = 0
        package var refused: Int = 0

        package var total: Int { reads + writes + refused }
    }

    package struct Subject<Name: Hashable & Sendable>: Hashable, Sendable {
        package let api: ClientAPI
        package let name: Name
    }

    /// When it is full, it drops the less busy half of its names. A busy name soon passes those that remain.
    package struct Table<Name: Hashable & Sendable>: Sendable {
        private var counts: [Subject<Name>: Counts] = [:]
        /// False once names have been dropped. The counts of the others are then lower bounds.
        package private(set) var isExact: Bool = true

        fileprivate mutating func add(_ kind: Kind, to subject: Subject<Name>) {
            if counts.count >= RequestTally.capacity, counts[subject] == nil {
                counts = Dictionary(
                    uniqueKeysWithValues: busiest(RequestTally.capacity / 2).map { ($0.subject, $0.counts) })
                isExact = false
            }
            switch kind {
            case .read: counts[subject, default: Counts()].reads += 1
            case .write: counts[subject, default: Counts()].writes += 1
            case .refused: counts[subject, default: Counts()].refused += 1
            }
        }

        package func busiest(_ count: Int) -> [(subject: Subject<Name>, counts: Counts)] {
            counts.sorted { $0.value.total > $1.value.total }.prefix(count).map { ($0.key, $0.value) }
        }
    }

    package static let capacity: Int = 4096
    private static let maxKeyBytes: Int = 256

    package private(set) var clients: Table<ClientLabel> = Table()
    package private(set) var keys: Table<[UInt8]> = Table()
    package private(set) var total: Int = 0

    package init() {}

    /// - Parameter key: empty for a request that has none.
    package mutating func add(_ kind: Kind, on api: ClientAPI, key: [UInt8], from client: ClientLabel) {
        total += 1
        clients.add(kind, to: Subject(api: api, name: client))
        if !key.isEmpty { keys.add(kind, to: Subject(api: api, name: Array(key.prefix(Self.maxKeyBytes)))) }
    }
}
