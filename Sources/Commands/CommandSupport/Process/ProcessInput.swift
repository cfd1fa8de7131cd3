import FileAccess
import Glibc

/// Reads the environment variables of the process and the files that a command line names.
package enum ProcessInput {
    package static var environment: [String: String] {
        var variables: [String: String] = [:]
        var entry = environ
        while let pointer = entry.pointee {
            let text = String(cString: pointer)
            if let equals = text.firstIndex(of: "=") {
                variables[String(text[..<equals])] = String(text[text.index(after: equals)...])
            }
            entry += 1
        }
        return variables
    }

    package static func contents(_ path: String) throws(UsageError) -> String {
        do { return text(of: try LocalFile.read(path)) } catch {
            throw UsageError(message: "cannot read \(path): \(error.reason)")
        }
    }

    /// Editors on Windows put a mark in front, which may say that the rest is UTF-16.
    package static func text(of bytes: [UInt8]) -> String {
        if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { return String(decoding: bytes[3...], as: UTF8.self) }
        let isLittle = bytes.starts(with: [0xFF, 0xFE])
        guard isLittle || bytes.starts(with: [0xFE, 0xFF]) else {
            return String(decoding: bytes, as: UTF8.self)
        }
        let units = stride(from: 2, to: bytes.count - 1, by: 2).map {
            UInt16(bytes[$0]) << 8 | UInt16(bytes[$0 + 1])
        }
        return String(decoding: isLittle ? units.map(\.byteSwapped) : units, as: UTF16.self)
    }

    package static func bytes(of path: String) throws(UsageError) -> [UInt8] {
        do {
            return try path == "/dev/stdin" ? LocalFile.read(from: 0, named: path) : LocalFile.read(path)
        } catch {
            throw UsageError(message: "open \(path): \(error.reason.lowercased())")
        }
    }
}
