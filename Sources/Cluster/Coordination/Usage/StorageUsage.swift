/// The bytes that each API holds in the store, or a change of those bytes.
///
/// An API is identified by its *account*, the `SpaceID` of its state machine. A row counts with its key, its
/// value and a fixed overhead. Rows that clients cannot delete and that the server bounds by itself do not
/// count, so an API can always get below its quota. They are added up apart, as *retained* bytes. See
/// docs/operations/quotas.md.
package struct StorageUsage: Sendable {
    private typealias Amounts = (used: Int, retained: Int)

    private static let rowOverheadBytes: Int = 16

    /// Indexed by the raw value of the account.
    private var bytes: [Amounts] = []

    private let prefixes: [PrefixQuota]
    /// The bytes under each of the prefix quotas.
    package private(set) var prefixBytes: [Int]

    package init(prefixes: [PrefixQuota] = []) {
        self.prefixes = prefixes
        prefixBytes = [Int](repeating: 0, count: prefixes.count)
    }

    /// Adds up every row that `reader` sees. `checkCancellation` is called for each row and may throw.
    package init(
        scanning reader: any OrderedReader, prefixes: [PrefixQuota] = [],
        checkCancellation: () throws -> Void = {}
    ) throws {
        self.init(prefixes: prefixes)
        for table in StoreTable.allCases where table != .meta {
            let cursor = try reader.cursor(in: table)
            var hasRow = try cursor.seekToFirst()
            while hasRow {
                try checkCancellation()
                addRows(1, key: cursor.key, value: cursor.value, in: table)
                hasRow = try cursor.next()
            }
        }
    }

    /// The same usage under other prefix quotas. A prefix that is new starts at zero.
    package func replacingPrefixes(by others: [PrefixQuota]) -> StorageUsage {
        var usage = StorageUsage(prefixes: others)
        usage.bytes = bytes
        usage.prefixBytes = others.map { (other: PrefixQuota) in
            prefixes.firstIndex { $0.label == other.label }.map { prefixBytes[$0] } ?? 0
        }
        return usage
    }

    func hasPrefixes(of other: StorageUsage) -> Bool { prefixes.map(\.label) == other.prefixes.map(\.label) }

    package subscript(account: SpaceID) -> Int { amounts(of: account).used }

    /// The watch history and the tombstones that the account's writes and deletes have left behind.
    package func retainedBytes(of account: SpaceID) -> Int { amounts(of: account).retained }

    private func amounts(of account: SpaceID) -> Amounts {
        Int(account.rawValue) < bytes.count ? bytes[Int(account.rawValue)] : (0, 0)
    }

    private mutating func add(_ change: Amounts, at index: Int) {
        if index >= bytes.count { bytes += repeatElement(Amounts(0, 0), count: index + 1 - bytes.count) }
        bytes[index].used += change.used
        bytes[index].retained += change.retained
    }

    package mutating func add(_ change: StorageUsage) {
        for (index, amounts) in change.bytes.enumerated() { add(amounts, at: index) }
        for (index, count) in change.prefixBytes.enumerated() { prefixBytes[index] += count }
    }

    /// Verifies the next bytes of a checkpoint, and adds up their rows.
    package mutating func add(checkpoint bytes: UnsafeRawBufferPointer, of stream: inout CheckpointStream)
        throws
    {
        try stream.receive(bytes) { reader, kind, body in
            try reader.take(kind, body) { addRows(1, key: $1, value: $2, in: $0) }
        }
    }

    /// `count` is 1 for a row that is written and -1 for one that is removed or replaced.
    mutating func addRows(
        _ count: Int, key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, in table: StoreTable
    ) {
        guard var account = Self.account(ofKey: key, in: table) else { return }
        var isRetained = false
        if table == .history, !ChangeRecord.isUnmarked(value), let space = value.first {
            // The other APIs keep a bounded window of history for their watches.
            (account, isRetained) = (Self.account(of: SpaceID(rawValue: space)), true)
        } else if table == .family {
            isRetained = Self.isRetained(familyRow: key)
        }
        let size = count * (key.count + value.count + Self.rowOverheadBytes)
        add(isRetained ? (0, size) : (size, 0), at: Int(account.rawValue))
        for index in prefixes.indices where prefixes[index].covers(key: key, value: value, in: table) {
            prefixBytes[index] += size
        }
    }

    /// Whether the rows with this prefix are all in one `FamilyTable`, and no prefix quota tells them apart.
    func countsAlike(rowsBeginningWith prefix: [UInt8], in table: StoreTable) -> Bool {
        table == .family && prefix.count >= 2 && prefixes.isEmpty
    }

    /// For removed rows that `countsAlike`. `bytes` is the size of their keys and values.
    mutating func subtract(rows: Int, of bytes: Int, beginningWith prefix: [UInt8]) {
        prefix.withUnsafeBytes { (key: UnsafeRawBufferPointer) in
            guard let account: SpaceID = Self.account(ofKey: key, in: .family) else { return }
            let size: Int = -(bytes + rows * Self.rowOverheadBytes)
            add(Self.isRetained(familyRow: key) ? (0, size) : (size, 0), at: Int(account.rawValue))
        }
    }

    private static func isRetained(familyRow key: UnsafeRawBufferPointer) -> Bool {
        family(of: SpaceID(rawValue: key[0]))?.countsAsUsage(rowKey: key) == false
    }

    /// Nil for a row that belongs to no account.
    static func account(ofKey key: UnsafeRawBufferPointer, in table: StoreTable) -> SpaceID? {
        switch table {
        case .meta: return nil
        case .index, .history, .attachment: return .unmarked
        case .lease: return (try? LeaseID(tableKey: key))?.space
        case .family:
            // The unmarked space keeps only derived key counts here, and the ledger its change journal.
            guard let space = key.first.map(SpaceID.init(rawValue:)), space != .unmarked, space != .ledger
            else { return nil }
            return account(of: space)
        }
    }

    // MARK: Accounts

    /// Indexed by the raw value of the `SpaceID`.
    private static let families: [(any Space.Type)?] = (0...UInt8.max).map { number in
        Ledger.families.first { $0.id.rawValue == number }
    }

    private static func family(of space: SpaceID) -> (any Space.Type)? { families[Int(space.rawValue)] }

    /// The account that is charged for a state machine.
    package static func account(of space: SpaceID) -> SpaceID { accountsBySpace[Int(space.rawValue)] }

    private static let accountsBySpace: [SpaceID] = (0...UInt8.max).map(SpaceID.init).map {
        family(of: $0)?.account ?? $0
    }

    package static func accounts(of families: [any Space.Type]) -> [SpaceID] {
        families.map { $0.id }.filter { account(of: $0) == $0 }
    }

    /// The accounts, other than the unmarked one, that have any row in the store.
    package static func markedAccountsInUse(in reader: any OrderedReader) throws -> [SpaceID] {
        try accounts(of: Ledger.families).filter {
            try $0 != .unmarked && FamilyTable.holdsAny(of: $0, in: reader)
        }
    }

    /// The name of the API in flags, metrics and the server log.
    package static func apiName(of space: SpaceID) -> String {
        space == .ledger ? "internal" : family(of: account(of: space))?.apiName ?? "space-\(space.rawValue)"
    }
}
