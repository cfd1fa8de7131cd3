import Automata
import Coordination
import Paxos

/// What one member has found in a comparison of the stores.
///
/// A report consists of `ComparisonCommand.found` commands with a tag in the top byte of the slot.
///
///     tag 0xFF        one source of the member's store, in place of the digest
///     tag 0x80 + n    the digest, after n sources
///     tag 0xFE        the digest of a store whose sources are unknown
///     tag 0           ignored; a WAL of release 0.3 may hold it
struct ComparisonReport: Hashable, Sendable {
    var member: ProcessID
    var digest: StoreDigest
    /// See `StoreLineage.sources`.
    var sources: [UInt64]?

    private static let tagShift: UInt64 = 56
    private static let digestTag: UInt64 = 0x80
    private static let unknownSourcesTag: UInt64 = 0xFE
    private static let sourceTag: UInt64 = 0xFF

    func commands(at slot: Slot) -> [ComparisonCommand] {
        func command(_ tag: UInt64, _ value: UInt64) -> ComparisonCommand {
            .found(StoreDigest(value: value), at: tag << Self.tagShift | slot.rawValue, by: member.rawValue)
        }
        guard let sources else { return [command(Self.unknownSourcesTag, digest.value)] }
        return sources.map { command(Self.sourceTag, $0) }
            + [command(Self.digestTag + UInt64(sources.count), digest.value)]
    }

    /// Assembles the reports of one comparison from its commands.
    struct Collector: Sendable {
        let slot: Slot
        /// The first report of each member.
        private(set) var reports: [ComparisonReport] = []
        private var sources: [(member: ProcessID, source: UInt64)] = []

        init(slot: Slot) { self.slot = slot }

        func hasReport(of member: ProcessID) -> Bool { reports.contains { $0.member == member } }

        mutating func add(_ value: StoreDigest, at taggedSlot: UInt64, by member: ProcessID) {
            let tag: UInt64 = taggedSlot >> tagShift
            guard tag != 0, taggedSlot - (tag << tagShift) == slot.rawValue, !hasReport(of: member) else {
                return
            }
            guard tag != sourceTag else { return sources.append((member, value.value)) }
            let listed: [UInt64] = sources.filter { $0.member == member }.map(\.source)
            // A proposal can be lost. An incomplete list would make a copy look independent.
            let isComplete: Bool = tag == digestTag + UInt64(listed.count)
            reports.append(
                ComparisonReport(member: member, digest: value, sources: isComplete ? listed : nil))
        }
    }
}
