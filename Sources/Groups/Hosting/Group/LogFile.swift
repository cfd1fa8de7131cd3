import Automata
import FileAccess
import Glibc
import GroupCommunication
import Synchronization

/// The file `log` in a group member's state directory. All calls block.
///
/// ```
/// file   = "synod group log 1\n" disk-id(8) frame…
/// frame  = length(8) checksum-of-length(4) checksum-of-body(4) body
/// body   = [group name, in the first frame] list of LogRecord
/// ```
///
/// Numbers are big-endian. The checksums are CRC-32C, continued from that of the disk ID, so that a multicast
/// cannot contain a valid frame. Each write appends one frame, or replaces the file atomically. Only the last frame of
/// several can therefore be torn by a crash.
final class LogFile: Sendable {
    private static let magic: [UInt8] = Array("synod group log 1\n".utf8)
    private static let frameHeaderBytes: Int = 16

    private let directory: StateDirectory
    private let group: String
    private let disk: UInt64
    /// Nil after `close`.
    private let descriptor = Mutex<Int32?>(nil)

    private var path: String { directory.path + "/log" }

    private init(_ directory: StateDirectory, group: String, disk: UInt64) {
        (self.directory, self.group, self.disk) = (directory, group, disk)
    }

    deinit { close() }

    /// Throws `HostError.unusableFile`.
    static func open(in path: String, group: String) throws -> (file: LogFile, log: StoredLog) {
        let directory = try StateDirectory(path)
        do {
            guard SystemFile.exists(path + "/log") else {
                let log = StoredLog(disk: .random(in: 1 ... .max))
                let file = LogFile(directory, group: group, disk: log.disk)
                try file.descriptor.withLock { $0 = try file.replace(with: []) }
                return (file, log)
            }
            let (log, length): (StoredLog, Int) = try decode(
                Payload(try LocalFile.read(path + "/log")), path, group)
            let file = LogFile(directory, group: group, disk: log.disk)
            let descriptor: Int32 = try file.openForAppending()
            file.descriptor.withLock { $0 = descriptor }
            // A process that was killed may have left writes that are visible but not yet durable.
            guard ftruncate(descriptor, length) == 0, fdatasync(descriptor) == 0 else {
                throw FileFailure("write", file.path)
            }
            try LocalFile.synchronizeDirectory(path)
            return (file, log)
        } catch let failure as FileFailure { throw HostError.unusableFile("\(failure)") }
    }

    /// Waits for a write in progress.
    func close() {
        if let open: Int32 = descriptor.withLock({ $0.take() }) { Glibc.close(open) }
        directory.close()
    }

    // MARK: Writing

    /// Returns when the records are durable.
    func write(_ write: LogWrite) throws {
        try descriptor.withLock { descriptor in
            guard let open: Int32 = descriptor else { throw HostError.hasStopped }
            if write.isReplacement {
                descriptor = try replace(with: write.records)
                Glibc.close(open)
                return
            }
            var body = ByteForm()
            body.append(write.records)
            let bytes: [UInt8] = body.bytes
            try LocalFile.write(frameHeader(of: bytes) + bytes, to: open, named: path)
            guard fdatasync(open) == 0 else { throw FileFailure("fsync", path) }
        }
    }

    private func replace(with records: [LogRecord]) throws -> Int32 {
        var body = ByteForm()
        body.append(Payload(group))
        body.append(records)
        let bytes: [UInt8] = body.bytes
        var header: [UInt8] = Self.magic
        header.appendBigEndian(disk)
        let file = try FileReplacement(path, mode: 0o600, temporarySuffix: ".new")
        try file.write(header + frameHeader(of: bytes))
        try file.write(bytes)
        try file.commit()
        return try openForAppending()
    }

    private func openForAppending() throws -> Int32 {
        let descriptor: Int32 = Glibc.open(path, O_WRONLY | O_APPEND | O_CLOEXEC)
        guard descriptor >= 0 else { throw FileFailure("open", path) }
        return descriptor
    }

    private static func seed(_ disk: UInt64) -> UInt32 {
        withUnsafeBytes(of: disk.bigEndian) { CRC32C.check($0) }
    }

    private func frameHeader(of body: [UInt8]) -> [UInt8] {
        var header: [UInt8] = []
        header.appendBigEndian(UInt64(body.count))
        header.appendBigEndian(CRC32C.check(header, continuing: Self.seed(disk)))
        header.appendBigEndian(CRC32C.check(body, continuing: Self.seed(disk)))
        return header
    }

    // MARK: Reading

    /// Returns the log, and the length of the file without a torn frame.
    private static func decode(_ file: Payload, _ directory: String, _ group: String) throws -> (
        StoredLog, Int
    ) {
        var offset: Int = magic.count + 8
        guard file.count >= offset, file[0..<magic.count] == Payload(magic) else {
            throw HostError.unusableFile("\(directory)/log is not a group's log, or is of a later release")
        }
        func damaged() -> HostError {
            .unusableFile(
                "\(directory)/log is damaged at byte \(offset); if a majority of the members have their "
                    + "directories, move this one away, and the member will fetch the state from them")
        }
        var log = StoredLog(disk: file.withUnsafeBytes { $0.bigEndian(UInt64.self, at: magic.count) })
        var isFirst: Bool = true
        while let body: Payload = frame(in: file, at: offset, disk: log.disk) {
            let decoded: (name: String, records: [LogRecord])? = body.read {
                (isFirst ? "\(try $0.payload())" : group, try $0.list())
            }
            guard let decoded, decoded.records.allSatisfy({ log.apply($0) }) else { throw damaged() }
            guard decoded.name == group else {
                throw HostError.unusableFile(
                    "\(directory) belongs to the group \"\(decoded.name)\", not to \"\(group)\"")
            }
            (offset, isFirst) = (offset + frameHeaderBytes + body.count, false)
        }
        guard !isFirst, (offset..<file.count).allSatisfy({ frame(in: file, at: $0, disk: log.disk) == nil })
        else {
            throw damaged()
        }
        return (log, offset)
    }

    /// The body of the frame at that offset, if it is intact.
    private static func frame(in file: Payload, at offset: Int, disk: UInt64) -> Payload? {
        let start: Int = offset + frameHeaderBytes
        guard start <= file.count else { return nil }
        return file.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) -> Payload? in
            func isIntact(_ range: Range<Int>, checksumAt place: Int) -> Bool {
                CRC32C.check(UnsafeRawBufferPointer(rebasing: bytes[range]), continuing: seed(disk))
                    == bytes.bigEndian(UInt32.self, at: place)
            }
            let length: UInt64 = bytes.bigEndian(UInt64.self, at: offset)
            guard length > 0, length <= UInt64(file.count - start),
                isIntact(offset..<offset + 8, checksumAt: offset + 8),
                isIntact(start..<start + Int(length), checksumAt: offset + 12)
            else { return nil }
            return file[start..<start + Int(length)]
        }
    }
}
