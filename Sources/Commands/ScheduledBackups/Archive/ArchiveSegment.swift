import Automata
import Coordination

/// One file of the change archive: the commands of consecutive slots of the log.
///
///     "SYNODARC" · format (1 byte) · cluster ID · first slot · last slot (8 bytes each, big-endian)
///     of each command: slot minus first slot · revision after it · time in milliseconds (varints) · the command after its length
///     CRC-32C of all that (4 bytes)
package struct ArchiveSegment: Sendable {
    package struct Damage: Error, CustomStringConvertible, ByteReadingError {
        package let description: String

        package static var truncated: Damage { Damage(description: "a command is cut short") }
        package static var malformed: Damage { Damage(description: "a command is malformed") }
        package static func trailingBytes(_ count: Int) -> Damage { .malformed }
    }

    private static let magic: [UInt8] = Array("SYNODARC".utf8)
    private static let format: UInt8 = 1

    package private(set) var slots: ClosedRange<UInt64>
    private var body: [UInt8] = []

    package init(_ first: AppliedCommands) {
        slots = first.slots
        write(first.items)
    }

    package var byteCount: Int { body.count }

    /// Returns false, and changes nothing, if the commands do not continue the segment.
    package mutating func append(_ next: AppliedCommands) -> Bool {
        guard next.slots.lowerBound == slots.upperBound + 1 else { return false }
        slots = slots.lowerBound...next.slots.upperBound
        write(next.items)
        return true
    }

    private mutating func write(_ items: [AppliedCommands.Item]) {
        for item in items {
            body.appendNumber(item.slot - slots.lowerBound)
            body.appendNumber(UInt64(bitPattern: item.revision))
            body.appendNumber(UInt64(bitPattern: item.unixMilliseconds))
            body.appendNumber(UInt64(item.payload.count))
            item.payload.withUnsafeBytes { body.append(contentsOf: $0) }
        }
    }

    package func encoded(clusterID: UInt64) -> [UInt8] {
        var bytes: [UInt8] = Self.magic + [Self.format]
        for number in [clusterID, slots.lowerBound, slots.upperBound] { bytes.appendBigEndian(number) }
        bytes += body
        bytes.appendBigEndian(CRC32C.check(bytes))
        return bytes
    }

    package static func isOne(_ beginning: [UInt8]) -> Bool { beginning.starts(with: magic) }

    /// Throws `Damage`.
    package static func decode(_ file: [UInt8]) throws -> (clusterID: UInt64, commands: AppliedCommands) {
        let whole = Payload(file)
        return try file.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
            let checked = UnsafeRawBufferPointer(rebasing: bytes.dropLast(4))
            var reader: ByteReader<Damage> = ByteReader(checked)
            guard reader.skip(magic), CRC32C.check(checked) == bytes.bigEndian(UInt32.self, at: checked.count)
            else {
                throw Damage(description: "it is truncated or does not match its checksum")
            }
            guard try reader.byte() == format else {
                throw Damage(description: "a later release of synod wrote it")
            }
            let (clusterID, first, last): (UInt64, UInt64, UInt64) = (
                try reader.bigEndian(), try reader.bigEndian(), try reader.bigEndian()
            )
            guard first <= last, last < .max else { throw Damage.malformed }
            var items: [AppliedCommands.Item] = []
            while reader.remaining > 0 {
                let (offset, revision, time): (UInt64, UInt64, UInt64) = (
                    try reader.number(), try reader.number(), try reader.number()
                )
                let count: Int = try reader.count()
                let start: Int = checked.count - reader.remaining
                try reader.skip(UInt64(count))
                guard offset <= last - first, first + offset > items.last?.slot ?? 0 else {
                    throw Damage.malformed
                }
                items.append(
                    AppliedCommands.Item(
                        slot: first + offset, revision: Int64(bitPattern: revision),
                        unixMilliseconds: Int64(bitPattern: time),
                        payload: whole[start..<start + count]))
            }
            return (clusterID, AppliedCommands(slots: first...last, items: items))
        }
    }
}
