import Glibc

/// A temporary directory for the parsers that read files.
struct ScratchDirectory {
    /// Writes the files into a new directory, calls `body` with its path, and removes the directory.
    static func with<Result>(_ files: [String: [UInt8]], _ body: (String) throws -> Result) throws -> Result {
        let parent = getenv("TMPDIR").map { String(cString: $0) } ?? "/tmp"
        var template = Array("\(parent)/synod-fuzz-XXXXXX".utf8CString)
        let made = template.withUnsafeMutableBufferPointer {
            mkdtemp($0.baseAddress!).map { String(cString: $0) }
        }
        guard let path = made else {
            throw BrokenInvariant(description: "cannot create a directory in \(parent)")
        }
        defer {
            for name in files.keys { unlink("\(path)/\(name)") }
            rmdir(path)
        }
        for (name, bytes) in files { try write(bytes, to: "\(path)/\(name)") }
        return try body(path)
    }

    static func write(_ bytes: [UInt8], to path: String) throws {
        let file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        try BrokenInvariant.unless(file >= 0, "cannot create \(path)")
        defer { close(file) }
        try BrokenInvariant.unless(
            Glibc.write(file, bytes, bytes.count) == bytes.count, "cannot write \(path)")
    }
}
