import Automata
import Coordination

/// One file of the change archive: the commands of consecutive slots of the log. Fixed-size numbers are big-endian.
///
///     "SYNODARC" · format (1 byte)
///     cluster ID · first slot · last slot · timeline's nonce · link of the command before the first slot (8 bytes each)
///     of each command: slot · revision after it · time in milliseconds (varints) · its link (8 bytes) · length (varint) · bytes
///     CRC-32C of all that (4 bytes)
///
/// Format 1, of release 0.4, has no nonce and no links, and counts slots from the first.
package struct ArchiveSegment: Sendable {
    package struct Damage: Error, CustomStringConvertible, ByteReadingError {
        package let description: String

        package static var truncated: Damage { Damage(description: "a command is cut short") }
        package static var malformed: Damage { Damage(description: "a command is malformed") }
        package static func trailingBytes(_ count: Int) -> Damage { .malformed }
    }

    package static let maxFileBytes: Int = 256 << 20
    private static let magic: [UInt8] = Array("SYNODARC".utf8)
    private static let format: UInt8 = 2

    package private(set) var slots: ClosedRange<UInt64>
    private let previous: CommandLink
    private var body: [UInt8] = []

    package init(_ first: AppliedCommands) {
        (slots, previous) = (first.slots, first.previous)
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

    func isContinued(by next: ArchiveSegment) -> Bool { next.slots.lowerBound == slots.upperBound + 1 }

    func followed(by next: ArchiveSegment) -> ArchiveSegment {
        var merged: ArchiveSegment = self
        merged.slots = slots.lowerBound...next.slots.upperBound
        merged.body += next.body
        return merged
    }

    private mutating func write(_ items: [AppliedCommands.Item]) {
        for item in items {
            body.appendNumber(item.slot)
            body.appendNumber(UInt64(bitPattern: item.revision))
            body.appendNumber(UInt64(bitPattern: item.unixMilliseconds))
            body.appendBigEndian(item.link.rawValue)
            body.appendNumber(UInt64(item.payload.count))
            item.payload.withUnsafeBytes { body.append(contentsOf: $0) }
        }
    }

    package func encoded(for timeline: Timeline) -> [UInt8] {
        var bytes: [UInt8] = Self.magic + [Self.format]
        for number in [
            timeline.clusterID, slots.lowerBound, slots.upperBound, timeline.nonce ?? 0, previous.rawValue,
        ] {
            bytes.appendBigEndian(number)
        }
        bytes += body
        bytes.appendBigEndian(CRC32C.check(bytes))
        return bytes
    }

    package static func isOne(_ beginning: [UInt8]) -> Bool { beginning.starts(with: magic) }

    /// Throws `Damage`.
    package static func decode(_ file: [UInt8]) throws -> (timeline: Timeline, commands: AppliedCommands) {
        let whole = Payload(file)
        return try file.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
            let checked = UnsafeRawBufferPointer(rebasing: bytes.dropLast(4))
            var reader: ByteReader<Damage> = ByteReader(checked)
            guard reader.skip(magic), CRC32C.check(checked) == bytes.bigEndian(UInt32.self, at: checked.count)
            else {
                throw Damage(description: "it is truncated or does not match its checksum")
            }
            let version: UInt8 = try reader.byte()
            guard (1...format).contains(version) else {
                throw Damage(description: "a later release of synod wrote it")
            }
            let (clusterID, first, last): (UInt64, UInt64, UInt64) = (
                try reader.bigEndian(), try reader.bigEndian(), try reader.bigEndian()
            )
            let hasLinks: Bool = version > 1
            let nonce: UInt64? = hasLinks ? try reader.bigEndian() as UInt64 : nil
            let previous = CommandLink(rawValue: hasLinks ? try reader.bigEndian() : 0)
            guard first <= last, last < .max else { throw Damage.malformed }
            var items: [AppliedCommands.Item] = []
            while reader.remaining > 0 {
                let (position, revision, time): (UInt64, UInt64, UInt64) = (
                    try reader.number(), try reader.number(), try reader.number()
                )
                let slot: UInt64 = hasLinks ? position : first &+ position
                let link = CommandLink(rawValue: hasLinks ? try reader.bigEndian() : 0)
                let count: Int = try reader.count()
                let start: Int = checked.count - reader.remaining
                try reader.skip(UInt64(count))
                guard (first...last).contains(slot), slot > items.last?.slot ?? 0 else {
                    throw Damage.malformed
                }
                items.append(
                    AppliedCommands.Item(
                        slot: slot, revision: Int64(bitPattern: revision),
                        unixMilliseconds: Int64(bitPattern: time),
                        link: link, payload: whole[start..<start + count]))
            }
            return (
                Timeline(clusterID: clusterID, nonce: nonce),
                AppliedCommands(slots: first...last, previous: previous, items: items)
            )
        }
    }
}
