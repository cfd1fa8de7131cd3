import FoundationEssentials
import Glibc

/// A process group that this process has started.
struct ProcessGroup {
    let id: pid_t

    func send(_ signal: Int32) { kill(-id, signal) }

    /// Whether any process of the group can still run. Zombies do not count, because the init process of a
    /// container may never reap them.
    var hasLiveMembers: Bool {
        guard kill(-id, 0) == 0 || errno != ESRCH else { return false }
        let entries = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        var foundZombie = false
        for entry in entries where pid_t(entry) != nil {
            guard let status = try? ServeCommand.contents("/proc/\(entry)/stat"),
                let nameEnd = status.utf8.lastIndex(of: UInt8(ascii: ")"))
            else { continue }
            // After the name come the state at 1, the process group at 3 and the number of threads at 18
            // (proc(5)).
            let fields = status[nameEnd...].split(separator: " ")
            guard fields.count > 18, pid_t(fields[3]) == id else { continue }
            guard fields[1] == "Z", fields[18] == "1" else { return true }
            foundZombie = true
        }
        // The kernel knows a member. If /proc shows none, it is hidden from this user.
        return !foundZombie
    }
}
