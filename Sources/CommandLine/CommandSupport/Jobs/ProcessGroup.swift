import Glibc

/// A process group that this process has started.
struct ProcessGroup {
    let id: pid_t

    func send(_ signal: Int32) { kill(-id, signal) }

    /// Whether any process of the group can still run. Zombies do not count, because the init process of a
    /// container may never reap them.
    var hasLiveMembers: Bool {
        guard kill(-id, 0) == 0 || errno != ESRCH else { return false }
        let members = ProcessEntry.all().filter { $0.group == id }
        // The kernel knows a member. If /proc shows none, it is hidden from this user.
        return members.isEmpty || members.contains { !$0.isZombie }
    }
}
