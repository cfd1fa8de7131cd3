import CommandSupport
import FoundationEssentials
import Glibc

/// The file `node-id` in a client agent's data directory. HashiCorp's agent has the same, so a node keeps its ID.
enum NodeIDFile {
    /// Creates and locks the directory, and returns the node's ID. Without a directory, there is only the configured ID.
    static func claim(in directory: String?, configured: String?) throws(UsageError) -> String {
        guard let directory else { return configured ?? "" }
        try? FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        let path: String = "\(directory)/node-id"
        let file: Int32 = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else {
            throw UsageError(
                message: "data_dir: cannot write to \(path): \(String(cString: strerror(errno)))")
        }
        // The lock lasts until the process exits.
        guard flock(file, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
            throw UsageError(
                message: "data_dir: another agent is running in \(directory); give each agent its own")
        }
        if let configured { return configured }
        let stored: String = trimmed(try ProcessInput.contents(path)).lowercased()
        guard stored.isEmpty else {
            guard UUID(uuidString: stored) != nil else {
                throw UsageError(message: "\(path) does not hold a UUID; delete it to get a new node ID")
            }
            return stored
        }
        let id: String = UUID().uuidString.lowercased()
        guard write(file, id, id.utf8.count) == id.utf8.count, fsync(file) == 0 else {
            throw UsageError(
                message: "data_dir: cannot write to \(path): \(String(cString: strerror(errno)))")
        }
        return id
    }
}
