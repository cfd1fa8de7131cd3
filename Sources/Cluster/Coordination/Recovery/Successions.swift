import ProtobufWire

/// The recoveries from which a cluster descends. The record is in the store, so every later member has it.
///
/// Each entry names the formation that made the declaration. A restored or forced copy has another formation, so the
/// entries in it declare nothing.
package struct Successions: CodedMessage {
    package struct FormerMember: CodedMessage {
        package var id: UInt64 = 0
        package var peerURL: String = ""

        package init() {}

        package init(id: UInt64, peerURL: String) { (self.id, self.peerURL) = (id, peerURL) }

        package mutating func fields(_ coder: inout some FieldCoder) {
            coder.code(1, "id", &id)
            coder.code(2, "peerURL", &peerURL)
        }
    }

    /// One recovery. The two numbers are the nonces of formations.
    package struct Entry: CodedMessage {
        package var successor: UInt64 = 0
        package var predecessor: UInt64 = 0
        /// The members that the recovery has dropped, once for each of their peer URLs.
        package var members: [FormerMember] = []

        package init() {}

        package init(successor: UInt64, predecessor: UInt64, members: [FormerMember]) {
            (self.successor, self.predecessor, self.members) = (successor, predecessor, members)
        }

        package mutating func fields(_ coder: inout some FieldCoder) {
            coder.code(1, "successor", &successor)
            coder.code(2, "predecessor", &predecessor)
            coder.code(3, "members", &members)
        }
    }

    /// Earlier recoveries are forgotten.
    package static let limit: Int = 16

    /// The latest comes first.
    private var entries: [Entry] = []

    package init() {}

    package init(from reader: any OrderedReader) throws {
        self =
            try MetaKey.successions.bytes.withUnsafeBytes { try reader.value(of: $0, in: .meta) }
            .map { try Successions(stored: $0) } ?? Successions()
    }

    /// The recoveries that have led to this formation, the latest first.
    package func leading(to formation: UInt64) -> [Entry] {
        entries.reduce(into: []) { (chain: inout [Entry], entry: Entry) in
            if entry.successor == chain.last?.predecessor ?? formation { chain.append(entry) }
        }
    }

    package static func add(_ entry: Entry, in transaction: any OrderedTransaction) throws {
        var record = try Successions(from: transaction)
        record.entries = [entry] + record.leading(to: entry.predecessor).prefix(limit - 1)
        try transaction.put(record.encoded, for: MetaKey.successions.bytes, in: .meta)
    }

    package mutating func fields(_ coder: inout some FieldCoder) { coder.code(1, "entries", &entries) }
}
