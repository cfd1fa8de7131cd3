import CZlib
import Coordination

/// Turns a snapshot of HashiCorp's Consul into the commands that restore it in the target of a migration. It reads the
/// archive as a stream, and keeps only the sessions, the keys' names and indexes, and one part in memory.
package struct ConsulSnapshotCopy {
    private static let partBytes: Int = 256 << 10

    /// The last part, which is the only one that changes what clients see.
    package let restore: Command
    /// They follow `restore`, and create the sessions with their locks.
    package let sessions: [Command]
    /// Of all keys and tombstones, for a `KeyIndexImport` that follows `sessions`.
    package let keyIndexes: [KeyIndexImport.Key]
    /// One line for each kind of record that does not carry over.
    package let notices: [String]

    /// Throws `SnapshotArchive.Fault`, and what `stage` throws.
    ///
    /// - Parameters:
    ///   - id: must differ for each restore.
    ///   - stage: is called with every part but the last.
    package init(path: String, needsTokens: Bool, id: UniqueID, stage: (Command) throws -> Void) throws {
        let archive = try StateReader(path)
        var (staged, bytes, counted): (UInt64, Int, Int) = (0, 0, 0)
        func part(_ rows: [SnapshotRow], isLast: Bool) throws -> Command {
            do { try CatalogReader.check(rows) } catch {
                throw SnapshotArchive.Fault(text: "the snapshot cannot be read: \(error)")
            }
            defer { staged += UInt64(rows.count) }
            return CatalogCommand.restore(SnapshotPart(of: id, from: staged, rows, isLast: isLast)).command
        }
        let imported: ConsulStateImport
        do {
            imported = try ConsulStateImport(MessagePackReader(reading: archive.next), keepsIndexes: true) {
                (rows: inout [SnapshotRow]) in
                bytes += rows[counted...].reduce(0) { $0 + $1.key.count + $1.value.count + 16 }
                if bytes >= Self.partBytes, archive.failure == nil {
                    do { try stage(try part(rows, isLast: false)) } catch { archive.failure = error }
                    (rows, bytes) = ([], 0)
                }
                counted = rows.count
            }
        } catch { throw archive.failure ?? SnapshotArchive.Fault(text: error.text) }
        try archive.finish()
        guard imported.hasTokens || !needsTokens else {
            throw SnapshotArchive.Fault(
                text: "the source has no ACL tokens, so this server's ACLs would lock all clients out")
        }
        restore = try part(imported.rows, isLast: true)
        sessions = imported.sessions.entries.flatMap(\.creation).map(\.command)
        keyIndexes = imported.keyIndexes
        notices = imported.skipped.map { "skipped \($0.key): \($0.value)" }.sorted()
    }
}

/// Reads `state.bin` from a tar archive that is compressed with gzip.
private final class StateReader {
    private static let blockBytes: Int = 512
    private static let damaged = SnapshotArchive.Fault(text: "the snapshot is truncated or damaged")

    /// Ends the input.
    var failure: (any Error)?
    private let file: gzFile
    private var remaining: Int = 0

    init(_ path: String) throws {
        guard let file: gzFile = gzopen(path, "rbe") else { throw Self.damaged }
        self.file = file
        while case let header = read(Self.blockBytes), header.count == Self.blockBytes {
            remaining = header[124..<136].filter { (0x30...0x37).contains($0) }.reduce(0) {
                $0 << 3 | Int($1 - 0x30)
            }
            if header.starts(with: "state.bin\0".utf8) { return }
            remaining = (remaining + Self.blockBytes - 1) / Self.blockBytes * Self.blockBytes
            while !next().isEmpty {}
        }
        throw Self.damaged
    }

    deinit { gzclose(file) }

    private func read(_ limit: Int) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: limit) {
            (buffer: inout UnsafeMutableBufferPointer<UInt8>, count: inout Int) in
            count = max(0, Int(gzread(file, buffer.baseAddress, UInt32(limit))))
        }
    }

    func next() -> [UInt8] {
        guard failure == nil, remaining > 0 else { return [] }
        let bytes: [UInt8] = read(min(remaining, 64 << 10))
        remaining -= bytes.count
        if bytes.isEmpty { failure = Self.damaged }
        return bytes
    }

    /// Reads to the end, where zlib compares the checksum.
    func finish() throws {
        if let failure { throw failure }
        while !read(64 << 10).isEmpty {}
        var code: Int32 = Z_OK
        gzerror(file, &code)
        guard code == Z_OK else { throw Self.damaged }
    }
}
