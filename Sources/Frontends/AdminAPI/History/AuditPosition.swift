import FileAccess
import Glibc
import TextForms

/// How far an audit log has the changes.
struct AuditPosition: Comparable, Sendable {
    /// The field of a line after which a revision is incomplete. Its value is `furtherEntries`.
    static let partialField: String = "partial"

    var revision: Int64
    /// The entries of the next revision that are written too. One revision can have millions.
    var furtherEntries: Int = 0

    static func < (left: AuditPosition, right: AuditPosition) -> Bool {
        (left.revision, left.furtherEntries) < (right.revision, right.furtherEntries)
    }
}

extension AuditPosition {
    /// What a line needs to tell that so many entries of an unfinished revision are written.
    static func fields(partial entries: Int) -> [JSONValue.Member] {
        entries > 0 ? [JSONValue.Member(name: partialField, value: entries.json)] : []
    }

    /// The position after a line of the log, or nil if the line is torn or tells none.
    init?(line: [UInt8]) {
        guard let json = JSONValue(decoding: line), let revision: Int = json[field: "revision"].integer,
            revision > 0
        else { return nil }
        let entries: Int = max(0, json[field: Self.partialField].integer ?? 0)
        // A change has its own revision, and any other line the last complete one.
        let isIncomplete: Bool = entries > 0 && json[field: "type"].text == "change"
        self.init(revision: Int64(isIncomplete ? revision - 1 : revision), furtherEntries: entries)
    }
}

/// A copy of the position in the data directory, for an output that has been rotated or cannot be read back.
///
/// It is saved after the lines that it counts, so a crash can leave it behind the log and thereby repeat changes.
struct AuditPositionFile: Sendable {
    /// Every record has this size, so that it can overwrite the previous one within a sector.
    private static let recordBytes: Int = 64

    private let path: String

    init(dataDirectory: String) { path = dataDirectory + "/audit-position" }

    /// Nil if there is no such file.
    func load() throws -> AuditPosition? {
        guard access(path, F_OK) == 0 else { return nil }
        guard let position = AuditPosition(line: try LocalFile.read(path, maxBytes: Self.recordBytes)) else {
            throw AuditFile.Failure(description: "\(path) is damaged")
        }
        return position
    }

    /// Only the first record is fsynced, because the WAL shares the disk.
    func save(_ position: AuditPosition) throws(FileFailure) {
        let json: JSONValue = [
            "revision": Int(position.revision), AuditPosition.partialField: position.furtherEntries,
        ]
        let text: [UInt8] = Array(json.adminEncoded.utf8)
        let record: [UInt8] =
            text + repeatElement(UInt8(ascii: " "), count: max(0, Self.recordBytes - text.count))
        let descriptor: Int32 = open(path, O_WRONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            return try LocalFile.replace(path, with: record, mode: 0o600, temporarySuffix: ".tmp")
        }
        defer { close(descriptor) }
        try LocalFile.write(record, to: descriptor, named: path)
        // Only a damaged file is longer.
        if lseek(descriptor, 0, SEEK_END) > Self.recordBytes { _ = ftruncate(descriptor, Self.recordBytes) }
    }
}
