import Automata
import FileAccess
import Glibc
import RollbackRecovery

/// How often a program with a state directory is recorded, and how many snapshots each process keeps.
public struct SnapshotSchedule: Hashable, Sendable {
    /// The processes take turns, so each stores a snapshot once in as many intervals as there are processes.
    public var interval: Duration
    public var retained: Int

    public init(interval: Duration = .seconds(5), retained: Int = 3) {
        (self.interval, self.retained) = (interval, retained)
    }

    func check() throws(GroupError) {
        guard (Duration.milliseconds(100) ... .seconds(86_400)).contains(interval),
            (1...10_000).contains(retained)
        else {
            throw GroupError(
                .invalidSettings,
                "the snapshot interval must be from 0.1 s to 24 h, and the retention from 1 to 10000")
        }
    }
}

/// The state directory of a program's process. All calls block.
///
///     program                                 the names of the program and the process
///     snapshot-ORIGIN-GENERATION-CLOCK-CRC/   a `ProgramSnapshot`
///     restart                                 after an orderly exit: a `ProcessRecord` and its CRC-32C
final class SnapshotStore: Sendable {
    private struct Entry {
        let number: SnapshotNumber
        let checksum: UInt32
        let path: String
    }

    private let directory: StateDirectory
    private let retained: Int

    private var restartFile: String { directory.path + "/restart" }

    /// Throws `HostError.unusableFile`.
    init(_ path: String, program: String, process: String, retained: Int) throws {
        (directory, self.retained) = (try StateDirectory(path), retained)
        let owner: [UInt8] = Array("process \(process) of program \(program)\n".utf8)
        do {
            if !SystemFile.exists(path + "/program") {
                try LocalFile.replace(path + "/program", with: owner, mode: 0o600)
            }
            let known: [UInt8] = try LocalFile.read(path + "/program")
            guard known == owner else {
                throw HostError.unusableFile(
                    "\(path) belongs to \(String(decoding: known.dropLast(), as: UTF8.self))")
            }
        } catch let failure as FileFailure { throw HostError.unusableFile("\(failure)") }
    }

    func close() { directory.close() }

    // MARK: Snapshots

    /// In ascending order.
    private static func entries(in directory: String) -> [Entry] {
        ((try? ProgramSnapshot.names(in: directory)) ?? []).compactMap { (name: String) -> Entry? in
            let parts: [Substring] = name.split(separator: "-")
            guard parts.count == 5, parts[0] == "snapshot", let origin = UInt64(parts[1], radix: 16),
                let generation = UInt64(parts[2]),
                let clock = UInt64(parts[3]), let checksum = UInt32(parts[4], radix: 16)
            else { return nil }
            return Entry(
                number: SnapshotNumber(origin: origin, generation: generation, clock: clock),
                checksum: checksum,
                path: "\(directory)/\(name)")
        }.sorted { $0.number < $1.number }
    }

    static func latestPath(in directory: String) -> String? { entries(in: directory).last?.path }

    var latest: SnapshotNumber? { Self.entries(in: directory.path).last?.number }

    func store(_ snapshot: ProgramSnapshot, as number: SnapshotNumber) throws {
        // A crash may have interrupted a write.
        for name in try ProgramSnapshot.names(in: directory.path)
        where name.hasPrefix("snapshot-") && name.hasSuffix(".new") {
            ProgramSnapshot.remove("\(directory.path)/\(name)")
        }
        let name: String =
            "snapshot-\(String(number.origin, radix: 16))-\(number.generation)-\(number.clock)-"
            + "\(String(snapshot.checksum, radix: 16))"
        try snapshot.write(to: "\(directory.path)/\(name)")
        for entry in Self.entries(in: directory.path).dropLast(retained) {
            ProgramSnapshot.remove(entry.path)
        }
    }

    /// A snapshot that cannot be read is renamed, so that the previous one is then the latest.
    func loadLatest() throws -> ProgramSnapshot {
        guard let entry = Self.entries(in: directory.path).last else {
            throw ProgramError(.unreadable, "\(directory.path) has no snapshot")
        }
        let snapshot: ProgramSnapshot? = try? ProgramSnapshot(contentsOf: entry.path)
        if let snapshot, snapshot.checksum == entry.checksum { return snapshot }
        try ProgramSnapshot.setAside(entry.path)
        throw ProgramError(.unreadable, "\(entry.path) is damaged, and was renamed")
    }

    // MARK: Orderly restarts

    func saveForRestart(_ record: ProcessRecord) throws {
        var form = ByteForm()
        record.append(to: &form)
        var bytes: [UInt8] = form.bytes
        bytes.appendBigEndian(CRC32C.check(bytes))
        try LocalFile.replace(restartFile, with: bytes, mode: 0o600, temporarySuffix: ".new")
    }

    /// Nil if the process did not exit in order, or the file is damaged.
    func loadRestart() -> ProcessRecord? {
        guard var bytes: [UInt8] = try? LocalFile.read(restartFile), bytes.count >= 4 else { return nil }
        let checksum: UInt32 = bytes.withUnsafeBytes { $0.bigEndian(UInt32.self, at: $0.count - 4) }
        bytes.removeLast(4)
        return CRC32C.check(bytes) == checksum ? Payload(bytes).read { try ProcessRecord(from: &$0) } : nil
    }

    /// The record is outdated as soon as the process continues from it.
    func removeRestart() throws {
        guard unlink(restartFile) == 0 || errno == ENOENT else { throw FileFailure("remove", restartFile) }
        try LocalFile.synchronizeDirectory(directory.path)
    }
}

extension ProgramSnapshot {
    fileprivate var checksum: UInt32 {
        var checksum = CRC32C()
        for process in processes {
            let messages: [Payload] = process.messages.flatMap { [Payload($0.sender), $0.payload] }
            for part in [Payload(process.name), process.state] + messages {
                withUnsafeBytes(of: UInt64(part.count).bigEndian) { checksum.update($0) }
                part.withUnsafeBytes { checksum.update($0) }
            }
        }
        return checksum.value
    }

    /// The path itself if it is no state directory. Otherwise the latest snapshot in it, or in its only subdirectory that has one.
    package static func locate(_ path: String) -> String {
        let nested: [String] = ((try? names(in: path)) ?? []).compactMap {
            SnapshotStore.latestPath(in: "\(path)/\($0)")
        }
        return SnapshotStore.latestPath(in: path) ?? (nested.count == 1 ? nested[0] : path)
    }
}
