import Automata
import Member
import WriteAheadLog

/// The file `votes`, which holds the member's `VoteRecord`.
///
///     format (1 byte)   formation (8)   record   CRC32C of everything before (4)
///
/// A record belongs to one formation, so `--force-new-cluster` leaves its conflict behind.
struct VoteFile: Hashable, Sendable {
    static let name: String = "votes"
    private static let format: UInt8 = 1

    let formation: UInt64
    let record: VoteRecord

    /// Nil if the file is missing, damaged or of another formation. The member then starts with an empty record.
    static func read(from directory: DataDirectory) -> VoteRecord? {
        guard let bytes: [UInt8] = try? directory.read(name), bytes.count > 13 else { return nil }
        return bytes.withUnsafeBytes { (all: UnsafeRawBufferPointer) -> VoteRecord? in
            let covered = UnsafeRawBufferPointer(rebasing: all.dropLast(4))
            guard all.littleEndian(UInt32.self, at: covered.count) == CRC32C.check(covered), all[0] == format,
                all.littleEndian(UInt64.self, at: 1) == directory.identity?.formation?.nonce ?? 0
            else { return nil }
            return try? VoteRecord(decoding: UnsafeRawBufferPointer(rebasing: covered[9...]))
        }
    }

    func write(to directory: DataDirectory) throws {
        var bytes: [UInt8] = [Self.format]
        bytes.appendLittleEndian(formation)
        record.encode(into: &bytes)
        bytes.appendLittleEndian(CRC32C.check(bytes))
        try directory.replace(Self.name, with: bytes)
    }
}
