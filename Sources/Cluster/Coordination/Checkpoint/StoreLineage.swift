/// The members from whose stores this store was copied, since a comparison last confirmed it.
///
/// A copy has every error of its source, so the two are not independent witnesses in a comparison. The lineage is a
/// row that differs between members. No digest or backup contains it, but a checkpoint does, so a copy of a copy
/// knows all of its sources. A store without the row was built from the log or restored from a backup.
package struct StoreLineage: Hashable, Sendable {
    /// A longer list is replaced by "unknown".
    package static let sourceLimit: Int = 8

    /// Member IDs. Nil if the store may be a copy of any member's.
    package var sources: [UInt64]? = []
    /// The members whose `divergent` alarm was already in the checkpoint, and has not been lowered since. Such an
    /// alarm is about a store that the member had earlier.
    package var inheritedAlarms: [UInt64] = []

    package init() {}

    /// The row consists of 8-byte numbers: the count of the sources (all ones for unknown), the sources, the alarms.
    package init(from reader: any OrderedReader) throws {
        guard let bytes = try reader.value(of: MetaKey.lineage.bytes, in: .meta) else { return }
        let numbers: [UInt64] = bytes.withUnsafeBytes { bytes in
            (0..<bytes.count / 8).map { bytes.bigEndian(UInt64.self, at: 8 * $0) }
        }
        let rest: ArraySlice<UInt64> = numbers.dropFirst()
        guard let count = numbers.first, count <= UInt64(min(rest.count, Self.sourceLimit)) else {
            (sources, inheritedAlarms) = (nil, Array(rest))
            return
        }
        (sources, inheritedAlarms) = (Array(rest.prefix(Int(count))), Array(rest.dropFirst(Int(count))))
    }

    package var isIndependent: Bool { sources == [] }

    package func write(to transaction: any OrderedTransaction) throws {
        guard self != StoreLineage() else {
            try transaction.remove(MetaKey.lineage.bytes, in: .meta)
            return
        }
        var bytes: [UInt8] = []
        bytes.appendBigEndian(sources.map { UInt64($0.count) } ?? UInt64.max)
        for number in (sources ?? []) + inheritedAlarms { bytes.appendBigEndian(number) }
        try transaction.put(bytes, for: MetaKey.lineage.bytes, in: .meta)
    }

    /// Call this when the store holds a complete checkpoint from `sender`, before it is flushed.
    package static func recordCopy(from sender: UInt64, in transaction: any OrderedTransaction) throws {
        var lineage = try StoreLineage(from: transaction)
        if let sources = lineage.sources, !sources.contains(sender) {
            lineage.sources = sources.count < sourceLimit ? sources + [sender] : nil
        }
        let alarms: [Alarm] = try LedgerState(from: transaction).alarms
        lineage.inheritedAlarms = alarms.filter { $0.kind == .divergent }.map(\.member)
        try lineage.write(to: transaction)
    }

    /// Forgets the inherited alarms that are no longer raised, so that a later one counts.
    package mutating func dropLoweredAlarms(raised: [Alarm]) {
        guard !inheritedAlarms.isEmpty else { return }
        inheritedAlarms.removeAll { !raised.contains(Alarm(member: $0, kind: .divergent)) }
    }
}
