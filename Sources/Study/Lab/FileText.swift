import FileAccess
import Glibc

/// The text of a file, as it is named on a command line.
public struct FileText {
    public struct Fault: Error, Hashable, CustomStringConvertible {
        public let description: String
    }

    public let text: String

    /// Throws a sentence with the path and what the system says.
    public init(_ path: String) throws(Fault) { try self.init(path, bytesLimit: .max) }

    package init(_ path: String, bytesLimit: Int) throws(Fault) {
        do { text = Self.decoded(try LocalFile.read(path, maxBytes: bytesLimit)) } catch {
            throw Fault(
                description: error.code == EFBIG
                    ? "\(path) is larger than the limit of \(bytesLimit) bytes" : "\(path): \(error.reason)")
        }
    }

    /// UTF-8, unless a mark of the order of bytes says UTF-16, which Windows PowerShell writes for `>`. The
    /// mark is left out.
    private static func decoded(_ bytes: [UInt8]) -> String {
        let isLowFirst = bytes.starts(with: [0xFF, 0xFE])
        guard isLowFirst || bytes.starts(with: [0xFE, 0xFF]) else {
            return String(
                decoding: bytes.dropFirst(bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0), as: UTF8.self)
        }
        let units = stride(from: 2, to: bytes.count - 1, by: 2).map { place in
            let unit = UInt16(bytes[place]) << 8 | UInt16(bytes[place + 1])
            return isLowFirst ? unit.byteSwapped : unit
        }
        return String(decoding: units, as: UTF16.self)
    }
}
