/// Values of the table `history`. A put carries the whole change except its revision, which is the entry's key; a delete
/// only the key:
///
///     0 · created (8) · version (8) · lease (8) · key length (4) · key · value
///     1 · key
///
/// Before a record of a family other than `SpaceID.unmarked` stands the id of its space, which is above 1. What such a
/// family says of a deletion is longer: a 2, and then as in a put.
enum ChangeRecord {
    private static let headerBytes = 29

    /// Whose change it is, and the record without its family.
    static func split(_ record: UnsafeRawBufferPointer) -> (SpaceID, UnsafeRawBufferPointer) {
        guard !isUnmarked(record) else { return (.unmarked, record) }
        return (SpaceID(rawValue: record[0]), UnsafeRawBufferPointer(rebasing: record[1...]))
    }

    static func isUnmarked(_ record: UnsafeRawBufferPointer) -> Bool {
        guard let first = record.first else { return true }
        return first <= Change.Kind.delete.rawValue
    }

    @inline(__always)
    static func kind(of record: UnsafeRawBufferPointer) throws -> Change.Kind {
        guard let first = record.first else { throw damaged }
        if first == detailedDeletion { return .delete }
        guard let kind = Change.Kind(rawValue: first) else { throw damaged }
        return kind
    }

    private static let detailedDeletion: UInt8 = 2

    private static func isBareDeletion(_ record: UnsafeRawBufferPointer) -> Bool {
        record.first == Change.Kind.delete.rawValue
    }

    static func key(of record: UnsafeRawBufferPointer) throws -> UnsafeRawBufferPointer {
        if isBareDeletion(record) { return UnsafeRawBufferPointer(rebasing: record[1...]) }
        return try whole(record).key
    }

    static func change(
        in record: UnsafeRawBufferPointer, of space: SpaceID, at revision: Int64
    ) throws -> Change {
        if isBareDeletion(record) {
            return Change(.delete, [UInt8](try key(of: record)), of: space, at: revision)
        }
        let whole = try whole(record)
        return Change(
            try kind(of: record), [UInt8](whole.key), [UInt8](whole.value), of: space, at: revision,
            created: whole.created, version: whole.version, lease: whole.lease)
    }

    /// What stands in the longer form, without a copy.
    struct Whole {
        let key: UnsafeRawBufferPointer
        let value: UnsafeRawBufferPointer
        let created: Int64
        let version: Int64
        let lease: Int64
    }

    /// Of a put.
    @inline(__always)
    static func put(in record: UnsafeRawBufferPointer) throws -> Whole {
        guard try kind(of: record) == .put else { throw damaged }
        return try whole(record)
    }

    @inline(__always)
    private static func whole(_ record: UnsafeRawBufferPointer) throws -> Whole {
        guard record.count >= headerBytes else { throw damaged }
        let keyEnd = headerBytes + Int(record.bigEndian(UInt32.self, at: headerBytes - 4))
        guard keyEnd <= record.count else { throw damaged }
        return Whole(
            key: UnsafeRawBufferPointer(rebasing: record[headerBytes..<keyEnd]),
            value: UnsafeRawBufferPointer(rebasing: record[keyEnd...]),
            created: record.bigEndian(Int64.self, at: 1), version: record.bigEndian(Int64.self, at: 9),
            lease: record.bigEndian(Int64.self, at: 17))
    }

    static func append(_ change: Change, to bytes: inout [UInt8]) {
        bytes.reserveCapacity(bytes.count + 1 + headerBytes + change.key.count + change.value.count)
        if change.space == .unmarked {
            guard change.kind == .put else {
                bytes.append(Change.Kind.delete.rawValue)
                bytes.append(contentsOf: change.key)
                return
            }
        } else {
            bytes.append(change.space.rawValue)
        }
        bytes.append(change.kind == .put ? Change.Kind.put.rawValue : detailedDeletion)
        // One append in place of four. Wider numbers come first, so the tuple has no padding.
        let numbers = (
            change.created.bigEndian, change.version.bigEndian, change.lease.bigEndian,
            UInt32(change.key.count).bigEndian
        )
        withUnsafeBytes(of: numbers) { bytes.append(contentsOf: $0) }
        bytes.append(contentsOf: change.key)
        bytes.append(contentsOf: change.value)
    }

    private static var damaged: StoreError {
        StoreError(.damaged, "a history entry is not a whole change")
    }
}
