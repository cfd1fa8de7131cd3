import FoundationEssentials
import Glibc

/// A process as /proc/PID/stat describes it.
struct ProcessEntry {
    let id: pid_t
    let parent: pid_t
    let group: pid_t
    /// Whether every thread has exited.
    let isZombie: Bool
    /// The ID and the start time, which differs for a later process with the same ID.
    let identity: String

    /// The processes that this user can see. Empty if /proc belongs to another PID namespace.
    static func all() -> [ProcessEntry] {
        guard ProcessTable.isOfThisNamespace else { return [] }
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        return names.filter { pid_t($0) != nil }.compactMap { ProcessEntry(named: $0) }
    }

    private init?(named name: String) {
        // The name of a process can be any bytes.
        let status = String(
            decoding: (try? ProcessInput.bytes(of: "/proc/\(name)/stat")) ?? [], as: UTF8.self)
        guard
            let id = pid_t(status.prefix { $0 != " " }),
            let nameEnd = status.utf8.lastIndex(of: UInt8(ascii: ")"))
        else { return nil }
        // After the name come the state at 1, the parent at 2, the process group at 3, the number of threads
        // at 18 and the start time at 20 (proc(5)).
        let fields = status[nameEnd...].split(separator: " ", maxSplits: 21)
        guard fields.count > 20, let parent = pid_t(fields[2]), let group = pid_t(fields[3]) else {
            return nil
        }
        self.id = id
        self.parent = parent
        self.group = group
        isZombie = fields[1] == "Z" && fields[18] == "1"
        identity = "\(id):\(fields[20])"
    }
}
