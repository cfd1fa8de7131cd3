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
        guard let file = fopen(path, "r") else {
            throw UsageError(message: "cannot read \(path): \(String(cString: strerror(errno)))")
        }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65_536)
        while case let count = fread(&chunk, 1, chunk.count, file), count > 0 {
            bytes += chunk[..<count]
        }
        // A directory opens like a file, and must not count as an empty configuration.
        guard ferror(file) == 0 else {
            throw UsageError(message: "cannot read \(path): \(String(cString: strerror(errno)))")
        }
        return text(of: bytes)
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
        let descriptor = path == "/dev/stdin" ? dup(0) : open(path, O_RDONLY | O_CLOEXEC)
        func failure() -> UsageError {
            UsageError(message: "open \(path): \(String(cString: strerror(errno)).lowercased())")
        }
        guard descriptor >= 0 else { throw failure() }
        defer { close(descriptor) }
        var (bytes, chunk): ([UInt8], [UInt8]) = ([], [UInt8](repeating: 0, count: 1 << 16))
        while true {
            let count = read(descriptor, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw failure() }
            guard count > 0 else { return bytes }
            bytes += chunk[..<count]
        }
    }
}
