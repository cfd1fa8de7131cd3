import Automata
import Testing

@testable import Coordination

@Suite("Backups with extreme numbers") struct BackupImportTests {
    /// Changes the sample store, and expects the last step of a restore to refuse it for the named number.
    private func expectRefusal(of name: String, _ change: (any OrderedTransaction) throws -> Void) throws {
        let store = try ImportedStore.sample()
        try store.write(change)
        let error = #expect(throws: CheckpointError.self) {
            try store.write { try NewBeginning.begin(in: $0) }
        }
        #expect(error?.message.hasPrefix("a backup whose \(name) ") == true)
    }

    private let largest: [UInt8] = [0x7F, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF]

    @Test("a lease TTL that overflows in nanoseconds is refused")
    func leaseTTL() throws {
        try expectRefusal(of: "lease TTL") { try $0.put(largest, for: LeaseID(7).tableKey, in: .lease) }
    }

    @Test("a revision without a successor is refused")
    func revision() throws {
        try expectRefusal(of: "revision") { try $0.put([1, 97], for: largest + [0, 0, 0, 0], in: .history) }
    }

    @Test("Consul and Chubby counters without a successor are refused")
    func counters() throws {
        var catalog = CatalogState()
        catalog.goneKeys = .max
        try expectRefusal(of: "Consul counter") { try catalog.write(to: $0) }
        // Field 6 of the cell's state is its last session, here 2^64 - 1.
        let cell: [UInt8] = [0x30] + [UInt8](repeating: 0xFF, count: 9) + [1]
        try expectRefusal(of: "Chubby counter") { try CellTable.state.put(cell, for: [], in: $0) }
    }

    @Test("the longest lease that a client can get is restored")
    func longestLease() throws {
        let sample = try ImportedStore()
        try sample.apply(LedgerCommand.grantLease(LeaseID(1), seconds: Ledger.longestLeaseSeconds))
        try sample.apply(TreeCommand.openSession(milliseconds: 9_000_000_000_000, password: [1]))
        try sample.store.write { try NewBeginning.begin(in: $0) }
        #expect(try sample.store.read { try LedgerReader($0).allLeases().count } == 2)
    }
}
