import Glibc

/// Reads the text files that people write: configurations, credentials, exercises and histories. They must be UTF-8.
package enum TextFile {
    package struct Failure: Error, Hashable, CustomStringConvertible {
        package let path: String
        /// The cause, without the path.
        package let reason: String

        package var description: String { "cannot read \(path): \(reason)" }
    }

    /// Reads a file, pipe or device to its end. The call blocks.
    package static func read(_ path: String, maxBytes: Int = .max) throws(Failure) -> String {
        let bytes: [UInt8]
        do { bytes = try LocalFile.read(path, maxBytes: maxBytes) } catch {
            throw Failure(
                path: path,
                reason: error.code == EFBIG
                    ? "it is larger than the limit of \(maxBytes) bytes" : error.reason)
        }
        return try text(of: bytes, named: path)
    }

    /// Returns the text without a byte order mark. `name` is for errors.
    package static func text(of bytes: [UInt8], named name: String) throws(Failure) -> String {
        let (lineFeed, carriageReturn) = (UInt8(ascii: "\n"), UInt8(ascii: "\r"))
        // Some formats end a comment only at a line feed, and would read a file without any as one comment.
        let lines: [UInt8] =
            bytes.contains(lineFeed) ? bytes : bytes.replacing([carriageReturn], with: [lineFeed])
        if let text: String = decoded(lines.trimmingPrefix("\u{FEFF}".utf8)) { return text }
        let valid: Int = lines.split(separator: lineFeed, omittingEmptySubsequences: false)
            .prefix { decoded($0) != nil }.count
        throw Failure(path: name, reason: "line \(valid + 1) is not UTF-8 text; save the file as UTF-8")
    }

    /// A zero byte is valid UTF-8, but it would cut a path short, and no text contains one.
    private static func decoded(_ bytes: ArraySlice<UInt8>) -> String? {
        bytes.contains(0) ? nil : String(validating: bytes, as: UTF8.self)
    }
}
