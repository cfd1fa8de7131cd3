import FileAccess
import Glibc

/// The process table in /proc.
package enum ProcessTable {
    /// False if it is missing, or belongs to another PID namespace, so that its IDs mean other processes.
    package static var isOfThisNamespace: Bool {
        let status: [UInt8] = (try? LocalFile.read("/proc/self/stat")) ?? []
        return pid_t(String(decoding: status.prefix { $0 != UInt8(ascii: " ") }, as: UTF8.self)) == getpid()
    }
}
