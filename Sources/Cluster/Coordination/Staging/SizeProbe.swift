import Automata

/// Finds out whether a command is large enough to be staged, without looking at all of its rows.
package struct SizeProbe {
    /// A smaller command holds up the others for a few tens of milliseconds at most.
    package static let largeRows: Int = 5000

    private let visitRows: (any OrderedReader, WorkAllowance) throws -> Void

    /// - Parameter visitRows: spends one unit for each row that the command would change.
    init(visitRows: @escaping (any OrderedReader, WorkAllowance) throws -> Void) {
        self.visitRows = visitRows
    }

    /// Indexed by the raw value of the `SpaceID`.
    static let spaces: [(any StagingSpace.Type)?] = (0...UInt8.max).map { (number: UInt8) in
        Ledger.families.first { $0.id.rawValue == number } as? any StagingSpace.Type
    }

    /// Nil if the size of the command itself bounds its work, as it does for nearly all.
    package static func forCommand(in entry: Payload) -> SizeProbe? {
        try? EntryPayload.withCommand(in: entry) { payload, version, space in
            try ActingCommand.open(payload, version: version, of: space) { payload, version, space, _ in
                try spaces[Int(space.rawValue)]?.sizeProbe(for: payload, version: version)
            }
        }
    }

    /// Counts the keys that end with the lease.
    package static func forLease(_ lease: LeaseID) -> SizeProbe? {
        spaces[Int(lease.space.rawValue)]?.sizeProbe(forEndOf: lease)
    }

    package func countRows(upTo limit: Int, in reader: any OrderedReader) throws -> Int {
        let allowance = WorkAllowance(units: limit - 1)
        do { try visitRows(reader, allowance) } catch is WorkAllowance.Spent { return limit }
        return limit - 1 - allowance.units
    }
}

extension OrderedStore {
    /// Returns 0 after a read error, which happens again when the command is applied and is handled there.
    package func countRows(of probe: SizeProbe?, upTo limit: Int) -> Int {
        guard let probe else { return 0 }
        return (try? read { try probe.countRows(upTo: limit, in: $0) }) ?? 0
    }
}

/// A state machine with commands whose work grows with the stored data.
protocol StagingSpace: SendableMetatype {
    static func sizeProbe(for payload: UnsafeRawBufferPointer, version: UInt8) throws -> SizeProbe?
    static func sizeProbe(forEndOf lease: LeaseID) -> SizeProbe?
    /// Whether the command only keeps a session alive.
    static func isRenewal(_ payload: UnsafeRawBufferPointer, version: UInt8) -> Bool
}

extension StagingSpace {
    static func isRenewal(_ payload: UnsafeRawBufferPointer, version: UInt8) -> Bool { false }
}
