import FileAccess
import Glibc

/// Reads the environment variables of the process and the files that a command line names.
package enum ProcessInput {
    package static var environment: [String: String] {
        var variables: [String: String] = [:]
        for pointer in environmentEntries {
            let text = String(cString: pointer)
            if let equals = text.firstIndex(of: "=") {
                variables[String(text[..<equals])] = String(text[text.index(after: equals)...])
            }
        }
        return variables
    }

    /// Says which argument or setting in the environment is not UTF-8. Swift replaces invalid bytes, which would silently
    /// change a value or a path. The variables of other programs do not matter.
    package static var invalidText: String? {
        for index: Int in 1..<Int(CommandLine.argc)
        where CommandLine.unsafeArgv[index].flatMap({ String(validatingCString: $0) }) == nil {
            return "argument \(index) is not valid UTF-8; pass binary data on standard input or in a file"
        }
        let prefixes: [String] = [
            "SYNOD_", "ETCD_", "CONSUL_", "AWS_", "ZOOCFG", "JVMFLAGS", "SERVER_JVMFLAGS",
        ]
        for entry in environmentEntries where String(validatingCString: entry) == nil {
            let name: Substring = String(cString: entry).prefix { $0 != "=" }
            if prefixes.contains(where: name.hasPrefix) {
                return
                    "the environment variable \(name) is not valid UTF-8; save the file that sets it as UTF-8"
            }
        }
        return nil
    }

    private static var environmentEntries: [UnsafeMutablePointer<CChar>] {
        sequence(first: environ) { $0 + 1 }.prefix { $0.pointee != nil }.compactMap(\.pointee)
    }

    /// The text of a file. See `TextFile`.
    package static func contents(_ path: String) throws(UsageError) -> String {
        do { return try TextFile.read(path) } catch { throw UsageError(message: error.description) }
    }

    /// The text of a file that has been read already.
    package static func text(of bytes: [UInt8], named name: String) throws(UsageError) -> String {
        do { return try TextFile.text(of: bytes, named: name) } catch {
            throw UsageError(message: error.description)
        }
    }

    package static func bytes(of path: String) throws(UsageError) -> [UInt8] {
        do {
            return try path == "/dev/stdin" ? LocalFile.read(from: 0, named: path) : LocalFile.read(path)
        } catch {
            throw UsageError(message: "open \(path): \(error.reason.lowercased())")
        }
    }
}
