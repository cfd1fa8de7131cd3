import Automata

/// Tells which cluster is the standby of which. A primary and its standby derive the same number from the standby's secret,
/// and may show it to anyone. A restored copy of either has none.
package struct StandbyLinks: Hashable, Sendable {
    /// The number that this cluster shares with its attached standby.
    package var standby: UInt64?
    /// The number that this cluster shares with its present or former primary.
    package var primary: UInt64?
    /// Whether this cluster has taken over from that primary.
    package var isPromoted: Bool = false

    package init() {}

    package init(from reader: any OrderedReader) throws {
        standby = try StandbySlot.read(from: reader).flatMap { Self.number(of: $0.secret) }
        guard let record: MigrationRecord = try MigrationRecord.read(from: reader) else { return }
        let promotion: MigrationRecord? = record.promotion
        primary = Self.number(of: promotion?.keptSecret ?? record.source.secret)
        isPromoted = promotion != nil
    }

    private static func number(of secret: String) -> UInt64? {
        guard !secret.isEmpty else { return nil }
        var hash = StableHash()
        hash.combine(Array(secret.utf8))
        return hash.value.low
    }
}

extension MigrationRecord {
    /// The copy of a standby's secret that outlasts its promotion; empty for other sources.
    ///
    /// A cutover clears `source.secret`, and members of release 0.5 must store the same record as later ones. So the copy is
    /// in `accessVersion`, for which a standby has no other use.
    package var keptSecret: String { isOfStandby ? accessVersion : "" }

    /// The record of the cutover by which this cluster has taken over from a primary. One later migration keeps it.
    package var promotion: MigrationRecord? {
        if isOfStandby { return phase == .finished ? self : nil }
        guard !predecessor.isEmpty else { return nil }
        return (try? MigrationRecord(decoding: predecessor[...]))?.promotion
    }

    /// Makes the record fit to be shown outside the cluster.
    package mutating func removeSecrets() {
        if isOfStandby { accessVersion = "" }
        (source.secret, predecessor) = ("", [])
    }

    private var isOfStandby: Bool { source.kind == "synod" }
}
