import Automata
import ProtobufWire

/// What a primary keeps for its standby cluster: every applied command that the standby has not acknowledged.
///
/// The entries are replicated state, so any member can serve them, they survive restarts, and a backup names the
/// entry that follows it.
package struct StandbySlot: CodedMessage {
    package var secret: String = ""
    package var limitBytes: Int64 = 0
    /// Entries are numbered from 1.
    package internal(set) var last: UInt64 = 0
    package internal(set) var acknowledged: UInt64 = 0
    package internal(set) var bytes: Int64 = 0
    /// The entries were dropped, so the standby cannot catch up.
    package internal(set) var isLost: Bool = false
    var fencedAttempt: UInt64 = 0
    var releasedAttempt: UInt64 = 0

    package init() {}

    /// A fence that arrives after its release has no effect.
    package var isFenced: Bool { fencedAttempt > releasedAttempt }

    package static func read(from reader: any OrderedReader) throws -> StandbySlot? {
        try MetaKey.standby.bytes.withUnsafeBytes { try reader.value(of: $0, in: .meta) }
            .map { try StandbySlot(stored: $0) }
    }

    func write(to transaction: any OrderedTransaction) throws {
        try transaction.put(encoded, for: MetaKey.standby.bytes, in: .meta)
    }

    /// Gives up the standby, because the primary needs the space or has lost a part of its log.
    package static func invalidate(in turn: Turn) throws {
        guard var slot: StandbySlot = try read(from: turn.transaction) else { return }
        try slot.acknowledge(slot.last, in: turn)
        slot.isLost = true
        try slot.write(to: turn.transaction)
    }

    /// The entries after `position`, until they have `byteLimit` bytes.
    package func entries(after position: UInt64, byteLimit: Int, in reader: any OrderedReader) throws
        -> [MigrationItem]
    {
        var (items, size): ([MigrationItem], Int) = ([], 0)
        while size < byteLimit, position + UInt64(items.count) < last {
            let key: [UInt8] = MetaKey.standbyEntry.bytes(of: position + UInt64(items.count) + 1)
            guard let row = try key.withUnsafeBytes({ try reader.value(of: $0, in: .meta) }) else { break }
            items.append(try MigrationItem(stored: row))
            size += row.count
        }
        return items
    }

    mutating func append(_ item: MigrationItem, in turn: Turn) throws {
        let entry: [UInt8] = item.encoded
        last += 1
        bytes += Int64(entry.count)
        try turn.transaction.put(entry, for: MetaKey.standbyEntry.bytes(of: last), in: .meta)
        if bytes > limitBytes {
            try acknowledge(last, in: turn)
            isLost = true
        }
        try write(to: turn.transaction)
    }

    mutating func acknowledge(_ position: UInt64, in turn: Turn) throws {
        while acknowledged < min(position, last) {
            try turn.allowance?.spend(2)
            acknowledged += 1
            let key: [UInt8] = MetaKey.standbyEntry.bytes(of: acknowledged)
            bytes -= Int64(
                try key.withUnsafeBytes { try turn.transaction.value(of: $0, in: .meta)?.count } ?? 0)
            try turn.transaction.remove(key, in: .meta)
        }
    }

    /// One hash for each state machine, by its name, and one for the leases.
    package static func digests(of reader: any OrderedReader) throws -> [(name: String, hash: String)] {
        var digests: [(name: String, hash: String)] = []
        for family in Ledger.families {
            var hash = StableHash()
            try family.digest(reader, into: &hash)
            digests.append((family.judges ? "users" : family.apiName, String(hash.value.low, radix: 16)))
        }
        var hash = StableHash()
        for lease in try LedgerReader(reader).allLeases() {
            hash.combine(lease.id.tableKey)
            hash.combine(lease.span.nanoseconds)
        }
        return digests + [("leases", String(hash.value.low, radix: 16))]
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "secret", &secret)
        coder.code(2, "limitBytes", &limitBytes)
        coder.code(3, "last", &last)
        coder.code(4, "acknowledged", &acknowledged)
        coder.code(5, "bytes", &bytes)
        coder.code(6, "isLost", &isLost)
        coder.code(7, "fencedAttempt", &fencedAttempt)
        coder.code(8, "releasedAttempt", &releasedAttempt)
    }
}
