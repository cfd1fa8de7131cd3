import Automata
import FileAccess
import Glibc
import TextForms

/// An agent's state on disk: an append-only file with one JSON record on each line, behind its CRC-32C. Only its owner
/// may read it, because it holds ACL tokens. Its methods block.
struct StateFile {
    struct Failure: Error { let message: String }

    enum Condition: Equatable {
        case intact
        /// The last line is incomplete, as after a power failure during a write.
        case torn
        case damaged(line: Int)
    }

    static let name: String = "synod-agent.state"

    let directory: String
    /// Nil until the file has been rewritten, and after an error, when it may end in the middle of a line.
    private var descriptor: Int32?
    private var appendedBytes: Int = 0
    private var rewrittenBytes: Int = 0

    init(directory: String) { self.directory = directory }

    var path: String { "\(directory)/\(Self.name)" }

    /// Rewriting when the file has doubled keeps the cost of a record constant.
    var needsRewrite: Bool { descriptor == nil || appendedBytes > rewrittenBytes + (1 << 20) }

    static func line(_ record: JSONValue) -> [UInt8] {
        let text: [UInt8] = record.encoded()
        return prefix(for: text) + text + [UInt8(ascii: "\n")]
    }

    private static func prefix(for text: [UInt8]) -> [UInt8] {
        Array(String(UInt64(CRC32C.check(text)) | 1 << 32, radix: 16).utf8.dropFirst()) + [UInt8(ascii: " ")]
    }

    /// The records up to the first line that is not intact.
    static func records(in bytes: [UInt8]) -> (records: [JSONValue], condition: Condition) {
        let lines: [ArraySlice<UInt8>] = bytes.split(
            separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        var records: [JSONValue] = []
        for line: ArraySlice<UInt8> in lines.dropLast() {
            let text: [UInt8] = Array(line.dropFirst(9))
            guard line.starts(with: prefix(for: text)),
                let record: JSONValue = try? JSONReader.value(in: text)
            else {
                return (records, .damaged(line: records.count + 1))
            }
            records.append(record)
        }
        return (records, lines.last?.isEmpty == false ? .torn : .intact)
    }

    /// Nil if the file does not exist.
    static func contents(of path: String) throws(Failure) -> [UInt8]? {
        do { return try LocalFile.read(path) } catch {
            if error.code == ENOENT { return nil }
            throw Failure(message: "cannot read \(path): \(error.reason)")
        }
    }

    mutating func append(_ lines: [UInt8], isDurable: Bool) throws(Failure) {
        do throws(FileFailure) {
            guard let descriptor else { throw FileFailure("write", path, code: EBADF) }
            try LocalFile.write(lines, to: descriptor, named: path)
            guard !isDurable || fdatasync(descriptor) == 0 else { throw FileFailure("write", path) }
        } catch {
            close()
            throw Failure(message: error.description)
        }
        appendedBytes += lines.count
    }

    /// Replaces the file atomically and durably.
    mutating func rewrite(_ lines: [UInt8]) throws(Failure) {
        close()
        do throws(FileFailure) {
            try LocalFile.replace(path, with: lines, mode: 0o600, temporarySuffix: ".new")
            let file: Int32 = open(path, O_WRONLY | O_APPEND | O_CLOEXEC)
            guard file >= 0 else { throw FileFailure("open", path) }
            (descriptor, appendedBytes, rewrittenBytes) = (file, 0, lines.count)
        } catch { throw Failure(message: "cannot write \(path): \(error.reason)") }
    }

    private mutating func close() {
        if let descriptor { Glibc.close(descriptor) }
        descriptor = nil
    }
}
