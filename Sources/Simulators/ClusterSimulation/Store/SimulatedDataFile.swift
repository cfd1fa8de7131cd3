import Automata
import Coordination
import LayeredStore
import Simulation

/// The data file of a simulated member's store: a file behind a page cache that keeps each transaction behind the one
/// before. A restart reads them up to the point, of which there are two places that are written in turn, as LMDB's store
/// has them:
///
///     0     512  point: how many came before (8), end of what belongs to it (8), its last transaction (8), check (4)
///     512   512  the one before or after it
///     1024  …    transactions, each with its length and check in front (`WrittenRows`)
///
/// What a crash leaves of it is the page cache's to say. Used by one thread.
final class SimulatedDataFile: DataFile, @unchecked Sendable {
    private let files: SimulatedFiles
    private(set) var path: String
    private var file: (any OpenFile)?

    /// What is committed, and what of it was last known to be durable.
    private var tables = MemoryStore()
    private var durable = MemoryStore()
    private var number: UInt64 = 0
    private var end = SimulatedDataFile.firstTransaction
    private var points: UInt64 = 0

    /// So many bytes of keys and values the disk has room for; any number when it is nil.
    var capacity: Int?
    /// The next transaction finds no room.
    var lacksRoom = false
    /// The sync fails that comes after so many others.
    var failingSync: (after: Int, code: FileError.Code)?

    let checksums: SimulatedChecksums = SimulatedChecksums()

    /// The state that a restart finds. LMDB reuses its pages as soon as nobody holds it.
    private weak var heldPoint: SimulatedState?
    /// The file was changed while nobody held the state that a restart finds.
    private(set) var hasOverwrittenPoint: Bool = false
    private var isPointHandedOut: Bool = false

    fileprivate static let slotBytes = SimulatedFiles.sectorBytes
    private static let firstTransaction = 2 * slotBytes

    /// An empty one, of which there is nothing on the disk before something is written.
    init(_ files: SimulatedFiles, path: String) {
        self.files = files
        self.path = path
    }

    /// Nil where nothing has been made the point of what is there. Throws `.damaged` where that is not whole.
    static func open(_ files: SimulatedFiles, path: String) throws -> SimulatedDataFile? {
        try translating {
            let opened = SimulatedDataFile(files, path: path)
            let file = try files.open(path)
            opened.file = file
            guard file.sizeAtOpening >= firstTransaction else { return nil }
            let slots = try [0, slotBytes].compactMap { try Slot(bytes(of: file, $0..<$0 + Slot.bytes)) }
            guard let slot = slots.max(by: { $0.points < $1.points }) else { return nil }
            // Whoever wrote it may have been killed before it was durable, and the log is trimmed by it. It is written anew,
            // as a sync that has failed leaves pages that count as written.
            try opened.write(slot)
            try opened.readTransactions(upTo: slot)
            return opened
        }
    }

    private func readTransactions(upTo slot: Slot) throws {
        guard let file, slot.end <= file.sizeAtOpening else { throw Self.damage(path) }
        let found = try Self.bytes(of: file, Self.firstTransaction..<slot.end)
        try tables.write { try WrittenRows.replay(found, at: Self.firstTransaction, into: $0) }
        (number, end, points) = (slot.number, slot.end, slot.points)
        durable = tables.copy()
    }

    // MARK: transactions

    func write(_ body: (any DataFileTransaction) throws -> Void) throws {
        guard !lacksRoom else {
            lacksRoom = false
            throw Self.noRoom
        }
        if heldPoint == nil { hasOverwrittenPoint = true }
        tables.capacity = capacity
        try tables.write { transaction in
            let rows = WrittenRows(transaction)
            try body(rows)
            try append(rows.framed(at: end))
        }
        number += 1
    }

    /// The page cache may write any page at any time. New here is only that a sync's failure may come early.
    func writeBack() throws {
        if failingSync?.after == 0, number.isMultiple(of: 3) { try synchronize() }
    }

    private func append(_ bytes: [UInt8]) throws {
        try Self.translating {
            if file == nil { file = try files.create(path) }
            try bytes.withUnsafeBytes { try file?.write($0, at: end) }
        }
        end += bytes.count
    }

    func makeView() -> any DataFileView {
        SimulatedFileView(checksums) { [unowned self] in try tables.openView() }
    }

    // MARK: points

    /// The first state that is asked for is the one with which the file was opened.
    func holdLatest() -> any HeldState {
        let state: SimulatedState = SimulatedState(tables.copy(), number: number, end: end)
        if !isPointHandedOut { (heldPoint, isPointHandedOut) = (state, true) }
        return state
    }

    /// An empty one that a restart finds under its name.
    func create() throws {
        try append([])
        try makePoint(holdLatest())
    }

    func synchronize() throws {
        do {
            try syncing { try file?.synchronize() }
            durable = tables.copy()
        } catch {
            // The system may have forgotten all that it could not write.
            tables = durable.copy()
            throw error
        }
    }

    func makePoint(_ state: any HeldState) throws {
        guard let state = state as? SimulatedState else { preconditionFailure("of another file: \(state)") }
        if heldPoint == nil { hasOverwrittenPoint = true }
        try syncing {
            try write(Slot(points: points + 1, end: state.end, number: state.number))
            if points == 0 { try files.synchronizeDirectory(SimulatedStore.directory) }
        }
        points += 1
        if state.number != heldPoint?.number { heldPoint = state }
    }

    private func syncing(_ body: () throws -> Void) throws {
        if let (left, code) = failingSync {
            failingSync = left > 0 ? (left - 1, code) : nil
            if left == 0 { files.failSync(code) }
        }
        try Self.translating(body)
    }

    private func write(_ slot: Slot) throws {
        try slot.encoded.withUnsafeBytes {
            try file?.writeDurably($0, at: Int(slot.points % 2) * Self.slotBytes)
        }
    }

    /// Another name for it, which a restart finds when this has returned.
    func move(to new: String) throws {
        try Self.translating {
            try files.rename(path, to: new)
            path = new
            try files.synchronizeDirectory(SimulatedStore.directory)
        }
    }

    // MARK: room

    var usedBytes: Int { tables.size.inUse }
    var byteLimit: Int? { nil }
    func setRoomAside(for bytes: Int) -> Bool { true }
    var isSpaceLow: Bool { capacity.map { usedBytes > $0 * 9 / 10 } ?? false }
    var size: DataFileSize {
        var size = DataFileSize()
        (size.file, size.point, size.inUse) = (usedBytes, durable.size.inUse, usedBytes)
        return size
    }

    // MARK: bytes and errors

    private struct Slot {
        static let bytes = 28
        var points: UInt64
        var end: Int
        var number: UInt64

        init(points: UInt64, end: Int, number: UInt64) {
            (self.points, self.end, self.number) = (points, end, number)
        }

        init?(_ bytes: [UInt8]) {
            let (numbers, check) = bytes.withUnsafeBytes { bytes in
                (
                    [0, 8, 16].map { bytes.littleEndian(UInt64.self, at: $0) },
                    bytes.littleEndian(UInt32.self, at: 24)
                )
            }
            guard CRC32C.check([UInt8](bytes[..<24])) == check else { return nil }
            self.init(points: numbers[0], end: Int(numbers[1]), number: numbers[2])
        }

        var encoded: [UInt8] {
            var bytes: [UInt8] = []
            for number in [points, UInt64(end), number] { bytes.appendLittleEndian(number) }
            bytes.appendLittleEndian(CRC32C.check(bytes))
            return bytes + [UInt8](repeating: 0, count: SimulatedDataFile.slotBytes - bytes.count)
        }
    }

    private static func bytes(of file: any OpenFile, _ range: Range<Int>) throws -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: range.count)
        try bytes.withUnsafeMutableBytes { try file.read(into: $0, at: range.lowerBound) }
        return bytes
    }

    private static let noRoom = StoreError(.full, "the disk has no room")
    static func damage(_ path: String) -> StoreError {
        StoreError(.damaged, "\(path) is not what was written")
    }

    private static func translating<R>(_ body: () throws -> R) throws -> R {
        do { return try body() } catch let error as FileError {
            throw StoreError(error.code == .noRoom ? .full : .failed, error.message)
        }
    }
}

/// A state of the file that somebody holds: tables to which nobody writes.
private final class SimulatedState: HeldState, @unchecked Sendable {
    private let tables: MemoryStore
    private var opened: (any OrderedView)?
    let number: UInt64
    let end: Int

    init(_ tables: MemoryStore, number: UInt64, end: Int) {
        (self.tables, self.number, self.end) = (tables, number, end)
    }

    private func view() throws -> any OrderedView {
        if let opened { return opened }
        let view = try tables.openView()
        opened = view
        return view
    }

    func close() {}

    func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
        try view().value(of: key, in: table)
    }

    func cursor(in table: StoreTable) throws -> any OrderedCursor { try view().cursor(in: table) }
    func sharedCursor(in table: StoreTable) throws -> any OrderedCursor { try view().sharedCursor(in: table) }
}
