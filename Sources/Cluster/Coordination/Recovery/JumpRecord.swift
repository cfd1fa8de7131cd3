import ProtobufWire

/// What the store remembers of `RevisionJump`s.
package struct JumpRecord: CodedMessage {
    /// Is added to the round of the ballot, to give the term that clients see.
    package internal(set) var termBase: UInt64 = 0
    /// The members of a restored cluster must all jump to the same revision, although they were restored at different
    /// times. The jump therefore waits for the time of the cluster's formation, and precedes its first command.
    var pending: RevisionJump?
    var skipped = SkippedRevisions()

    /// Precedes the stored record while a jump is pending that release 0.5 would apply differently. It is no valid tag, so
    /// that release cannot open the store until the jump is done.
    private static let laterJumpPrefix: UInt8 = 0x07

    package init() {}

    package init(from reader: any OrderedReader) throws {
        self =
            try MetaKey.jumps.bytes.withUnsafeBytes { try reader.value(of: $0, in: .meta) }
            .map { (bytes: UnsafeRawBufferPointer) in
                let start: Int = bytes.first == Self.laterJumpPrefix ? 1 : 0
                return try JumpRecord(stored: UnsafeRawBufferPointer(rebasing: bytes[start...]))
            } ?? JumpRecord()
    }

    func write(to transaction: any OrderedTransaction) throws {
        if self == JumpRecord() {
            try transaction.remove(MetaKey.jumps.bytes, in: .meta)
        } else {
            let prefix: [UInt8] = pending?.raisesSequences == true ? [Self.laterJumpPrefix] : []
            try transaction.put(prefix + encoded, for: MetaKey.jumps.bytes, in: .meta)
        }
    }

    /// Replaces the pending jump of a restored store.
    package static func schedule(_ jump: RevisionJump?, in transaction: any OrderedTransaction) throws {
        var record = try JumpRecord(from: transaction)
        record.pending = jump
        try record.write(to: transaction)
    }

    /// Gives a pending jump the time of the cluster's formation.
    package static func onFormed(atUnixMilliseconds time: Int64, in transaction: any OrderedTransaction)
        throws
    {
        guard var jump: RevisionJump = try JumpRecord(from: transaction).pending else { return }
        jump.unixMilliseconds = time
        try schedule(jump, in: transaction)
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "termBase", &termBase)
        coder.code(2, "pending", &pending)
        coder.code(3, "skipped", &skipped)
    }
}
