import Coordination

/// Stands in for the page checksums of a running member's store: a read that reaches the damaged table in the data file
/// fails. Rows in the memory layers are not affected. Used by one thread.
final class SimulatedChecksums {
    /// The scrub reaches the damage after at most this many beats.
    static let longestScrubBeats: Int = 30

    private(set) var damagedTable: StoreTable?
    private var beatsUntilScrubbed: Int = 0
    /// How the damage was found, or nil until then.
    private(set) var finding: MemberPoint?
    /// Off while the checkers and the simulated clients read the store, because they are no part of the member.
    var verifiesReads: Bool = false

    func damage(_ table: StoreTable, scrubbedAfter beats: Int) {
        guard damagedTable == nil else { return }
        (damagedTable, beatsUntilScrubbed) = (table, beats)
    }

    /// After the first mismatch, the store refuses all reads.
    func verify(_ table: StoreTable) throws {
        guard verifiesReads, table == damagedTable || finding != nil else { return }
        finding = finding ?? .storeDamageRead
        throw StoreError(.damaged, "a page does not match its checksum")
    }

    func scrub() {
        guard damagedTable != nil, finding == nil else { return }
        beatsUntilScrubbed -= 1
        if beatsUntilScrubbed <= 0 { finding = .storeDamageScrubbed }
    }

    func unverified<Value>(_ body: () throws -> Value) rethrows -> Value {
        let before: Bool = verifiesReads
        verifiesReads = false
        defer { verifiesReads = before }
        return try body()
    }
}
