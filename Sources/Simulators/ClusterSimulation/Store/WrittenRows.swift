import Automata
import Coordination
import LayeredStore

/// A transaction that notes what is written, for a restart to write again. Each row has its table (1), 1 where it was put and
/// 0 where it was removed, its key, and what was put.
final class WrittenRows: DataFileTransaction {
    private let transaction: any OrderedTransaction
    private var bytes: [UInt8] = []

    init(_ transaction: any OrderedTransaction) { self.transaction = transaction }

    var changedBytes: Int { bytes.count }

    /// With length (4) and check (4) in front. The check includes the offset in the file, so that neither zeros nor a
    /// misdirected write pass it.
    func framed(at offset: Int) -> [UInt8] {
        var frame: [UInt8] = []
        frame.appendLittleEndian(UInt32(bytes.count))
        frame.appendLittleEndian(CRC32C.check(bytes) ^ UInt32(offset))
        return frame + bytes
    }

    /// Writes what one transaction after the other wrote. Throws `.damaged` where something else stands there.
    static func replay(_ transactions: [UInt8], at start: Int, into transaction: any OrderedTransaction)
        throws
    {
        try transactions.withUnsafeBytes { bytes in
            var frames = ByteReader<Misread>(bytes)
            do {
                while frames.remaining > 0 {
                    let offset: Int = start + bytes.count - frames.remaining
                    let count = try frames.littleEndian(UInt32.self)
                    let check = try frames.littleEndian(UInt32.self)
                    let rows = try frames.string(of: UInt64(count))
                    guard CRC32C.check(rows) ^ UInt32(offset) == check else { throw Misread() }
                    try rows.withUnsafeBytes { try replay(rows: $0, into: transaction) }
                }
            } catch is Misread {
                throw StoreError(.damaged, "what belongs to the point is not what was written")
            }
        }
    }

    private static func replay(
        rows: UnsafeRawBufferPointer, into transaction: any OrderedTransaction
    ) throws {
        var reader = ByteReader<Misread>(rows)
        while reader.remaining > 0 {
            guard let table = StoreTable(rawValue: try reader.byte()) else { throw Misread() }
            let isPut = try reader.byte() == 1
            let key = try reader.string()
            if isPut {
                try transaction.put(try reader.string(), for: key, in: table)
            } else {
                try transaction.remove(key, in: table)
            }
        }
    }

    private struct Misread: ByteReadingError {
        static var truncated: Self { Self() }
        static var malformed: Self { Self() }
        static func trailingBytes(_ count: Int) -> Self { Self() }
    }

    // MARK: OrderedTransaction

    func put(_ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable) throws {
        try transaction.put(value, for: key, in: table)
        bytes += [table.rawValue, 1]
        bytes.appendString([UInt8](key))
        bytes.appendString([UInt8](value))
    }

    func append(_ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable) throws
    { try put(value, for: key, in: table) }

    func remove(_ key: UnsafeRawBufferPointer, in table: StoreTable) throws -> Bool {
        bytes += [table.rawValue, 0]
        bytes.appendString([UInt8](key))
        return try transaction.remove(key, in: table)
    }

    func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer? {
        try transaction.value(of: key, in: table)
    }

    func cursor(in table: StoreTable) throws -> any OrderedCursor { try transaction.cursor(in: table) }
    func sharedCursor(in table: StoreTable) throws -> any OrderedCursor {
        try transaction.sharedCursor(in: table)
    }
}
