import AgeEncryption
import Coordination
import FileAccess
import Glibc

/// Where a backup goes. A regular file is a whole and durable backup or what was there before (`FileReplacement`).
package final class BackupFile {
    private let path: String
    private let file: FileReplacement
    private var stream = CheckpointStream()
    private var bytes = 0
    private var encryptor: AgeEncryptor?

    /// - Parameter path: `-` is standard output.
    package init(_ path: String, keys: BackupKeys) throws {
        self.path = path
        encryptor = keys.keys.map(AgeEncryptor.init)
        file = try Self.attempt { try FileReplacement(path == "-" ? "/dev/stdout" : path, mode: 0o600) }
    }

    /// What comes is verified on its way, so that a backup that is not whole is found when it is taken.
    package func write(_ piece: [UInt8]) throws {
        try piece.withUnsafeBytes { try stream.verify($0) }
        // Every member of a cluster has applied an entry, even if no client has written anything.
        guard stream.contents.head?.slot != 0 else {
            throw UsageError(
                message:
                    "the member has no data to back up: it has not joined a cluster, or has not received "
                    + "the cluster's data yet. Take the backup from another member")
        }
        let stored: [UInt8] = encryptor?.encrypt(piece) ?? piece
        try Self.attempt { try file.write(stored) }
        bytes += piece.count
    }

    /// Makes the backup durable under its name.
    package func commit() throws {
        try stream.expectEnd()
        if let last: [UInt8] = encryptor?.finish() { try Self.attempt { try file.write(last) } }
        try Self.attempt { try file.commit() }
    }

    /// Commits the backup and prints what it holds.
    package func finish() throws {
        try commit()
        let head = stream.contents.head
        let line =
            "\(file.isStandardOutput ? "the backup" : path) holds revision \(head?.revision ?? 0), as applied at slot "
            + "\(head?.slot ?? 0): \(stream.contents.rows) entries, \(bytes) bytes\n"
        writeAll(line, to: file.isStandardOutput ? 2 : 1)
    }

    package func discard() { file.discard() }

    /// Gives a `FileFailure` the form in which commands report errors.
    package static func attempt<Result>(_ body: () throws -> Result) throws(UsageError) -> Result {
        do { return try body() } catch { throw UsageError(message: "\(error)") }
    }

    package static func failure(_ verb: String, _ path: String) -> String {
        "cannot \(verb) \(path): \(String(cString: strerror(errno)))"
    }
}

/// Where a backup comes from.
package final class BackupSource {
    private static let chunkBytes = 1 << 20

    private let path: String
    private let descriptor: Int32
    private let keys: BackupKeys?
    private var decryptor: AgeDecryptor

    /// - Parameter keys: nil reads an encrypted file as it is.
    package init(_ path: String, keys: BackupKeys? = nil) throws {
        (self.path, self.keys, decryptor) = (path, keys, AgeDecryptor(with: keys?.keys))
        descriptor = path == "-" ? 0 : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw UsageError(message: BackupFile.failure("open", path)) }
    }

    deinit { close(descriptor) }

    package static func isEncrypted(_ beginning: [UInt8]) -> Bool { AgeDecryptor.isEncrypted(beginning) }

    /// The next bytes; none at the end.
    package func read() throws -> [UInt8] {
        guard let keys else { return try readStored() }
        let name: String = path == "-" ? "standard input" : path
        while true {
            let stored: [UInt8] = try readStored()
            do {
                let plain: [UInt8] = try stored.isEmpty ? decryptor.finish() : decryptor.decrypt(stored)
                if stored.isEmpty || !plain.isEmpty { return plain }
            } catch AgeFailure.noMatchingKey {
                throw keys.mismatch(of: name)
            } catch { throw UsageError(message: "\(name) is \(error)") }
        }
    }

    private func readStored() throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: Self.chunkBytes) { chunk, filled in
            var count: Int
            repeat {
                count = Glibc.read(descriptor, chunk.baseAddress, Self.chunkBytes)
            } while count < 0 && errno == EINTR
            guard count >= 0 else { throw UsageError(message: BackupFile.failure("read", path)) }
            filled = count
        }
    }
}
