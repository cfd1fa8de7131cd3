import CommandSupport
import FileAccess

/// The file that a zoo.cfg names as `dynamicConfigFile`.
struct DynamicFile: Sendable {
    let path: String

    /// Replaces the contents atomically, and keeps the mode and any symlink to the file.
    func replace(with bytes: [UInt8]) throws(UsageError) {
        do {
            let file = try FileReplacement(path, mode: 0o600)
            try file.keepMode()
            try file.write(bytes)
            try file.commit()
        } catch {
            throw UsageError(
                message: "cannot rewrite the dynamicConfigFile \(path): \(error.reason). "
                    + "Make its directory writable, or copy the servers from /zookeeper/config into it")
        }
    }
}
