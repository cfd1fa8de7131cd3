import Automata

/// A hash of one command of the log, by which the segments of a change archive are chained to each other and to backups.
///
/// It covers the command's proposal ID, whose number each process draws at random when it starts. Two logs that have the same
/// link therefore have the same history up to there. Unlike a running hash, it is equal on all members no matter when each
/// began to archive.
package struct CommandLink: Hashable, Sendable {
    /// Of a store whose last command was applied without archiving.
    package static let unknown = CommandLink(rawValue: 0)

    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    package init(slot: UInt64, process: UInt64, number: UInt64, payload: Payload) {
        var hash = StableHash()
        for word in [slot, process, number, UInt64(payload.withUnsafeBytes { CRC32C.check($0) })] {
            hash.combine(word)
        }
        rawValue = max(1, hash.value.low)
    }

    /// The link of the last command that the store has applied.
    package init(from reader: any OrderedReader) throws {
        self.init(
            row: try reader.value(of: Self.rowKey, in: .meta) ?? [], at: try AppliedState.slot(in: reader))
    }

    /// The row of `StoreTable.meta` holds a slot and the link (8 bytes each). It counts only while the store is at that slot.
    package init(row: [UInt8], at slot: UInt64) {
        rawValue = row.withUnsafeBytes {
            $0.count == 16 && $0.bigEndian(UInt64.self, at: 0) == slot ? $0.bigEndian(UInt64.self, at: 8) : 0
        }
    }

    package static var rowKey: [UInt8] { MetaKey.commandLink.bytes }

    package func write(at slot: UInt64, to transaction: any OrderedTransaction) throws {
        var row: [UInt8] = []
        row.appendBigEndian(slot)
        row.appendBigEndian(rawValue)
        try transaction.put(row, for: Self.rowKey, in: .meta)
    }

    package func contradicts(_ other: CommandLink) -> Bool {
        self != other && self != .unknown && other != .unknown
    }
}
