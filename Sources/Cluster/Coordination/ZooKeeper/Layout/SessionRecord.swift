import Automata

/// What the table `sessions` holds of one: its span, the numbers of its connection and of the last change there, the
/// password.
struct SessionRecord: Hashable, Sendable {
    /// Without a word for so long it ends.
    var milliseconds: Int64
    /// Of the connection that may act for it; one more each time that it goes on over another.
    var attachment: Int64 = 1
    /// The number of the last change on that connection.
    var lastChange: Int64 = 0
    var password: [UInt8]

    init(milliseconds: Int64, password: [UInt8]) {
        self.milliseconds = Self.bounded(milliseconds)
        self.password = password
    }

    /// The session goes on over another connection.
    mutating func resume(milliseconds: Int64) {
        self.milliseconds = Self.bounded(milliseconds)
        attachment += 1
        lastChange = 0
    }

    /// As a lease may be granted.
    private static func bounded(_ milliseconds: Int64) -> Int64 {
        min(max(milliseconds, 0), Ledger.longestLeaseSeconds * 1000)
    }

    init?(of session: SessionID, in reader: any OrderedReader) throws {
        let row: UnsafeRawBufferPointer? = try session.withTableKey {
            try TreeTable.sessions.borrowedValue(of: $0, in: reader)
        }
        guard let row else { return nil }
        self = try StoreError.reading("a session") {
            var reader = TreeRowReader(row)
            var record = SessionRecord(milliseconds: try reader.reckoned(), password: [])
            record.attachment = try reader.reckoned()
            record.lastChange = try reader.signedNumber()
            record.password = [UInt8](reader.rest())
            return record
        }
    }

    func write(of session: SessionID, to transaction: any OrderedTransaction) throws {
        var encoder = CommandEncoder(capacity: 32)
        encoder.write(milliseconds)
        encoder.write(attachment)
        encoder.write(lastChange)
        encoder.writeRest(password)
        try session.withTableKey { try TreeTable.sessions.put(encoder.bytes, forBytes: $0, in: transaction) }
    }
}
