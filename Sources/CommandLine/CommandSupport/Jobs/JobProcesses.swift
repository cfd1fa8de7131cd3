import Glibc

/// All processes of a job: its process group and every descendant, including those that have left the group.
struct JobProcesses {
    let group: ProcessGroup
    /// This process. The job is among its descendants.
    let holder: pid_t
    /// The identities of the holder's descendants that are older than the job, such as the `tee` of a shell's
    /// process substitution.
    let unrelated: Set<String>
    /// The child of the holder that is the job's parent, until the holder has reaped it.
    var watchdog: pid_t?

    /// Makes this process the parent of its orphaned descendants, and returns whether that succeeded.
    static func adoptOrphans() -> Bool {
        // Swift does not import prctl(2), because it is variadic.
        typealias Prctl = @convention(c) (Int32, UInt, UInt, UInt, UInt) -> Int32
        let setChildSubreaper: Int32 = 36
        guard let symbol = dlsym(nil, "prctl") else { return false }
        return unsafeBitCast(symbol, to: Prctl.self)(setChildSubreaper, 1, 0, 0, 0) == 0
    }

    /// The identities of this process's descendants.
    static func currentDescendants() -> Set<String> {
        let own = getpid()
        return Set(subtrees(of: ProcessEntry.all()) { $0.parent == own }.map(\.identity))
    }

    private static func subtrees(of entries: [ProcessEntry], isRoot: (ProcessEntry) -> Bool) -> [ProcessEntry]
    {
        var children = Dictionary(grouping: entries.filter { !isRoot($0) }, by: \.parent)
        var found = entries.filter(isRoot)
        var next = 0
        while next < found.count {
            let parent = found[next].id
            found += children.removeValue(forKey: parent) ?? []
            next += 1
        }
        return found
    }

    private var members: [ProcessEntry] {
        Self.subtrees(of: ProcessEntry.all()) {
            $0.group == group.id || $0.parent == holder && !unrelated.contains($0.identity)
        }.filter { $0.id != watchdog }
    }

    /// Whether any process may still run. A zombie child counts until the holder has reaped it, because it
    /// may have forked after /proc was listed. The watchdog exits only when it has no descendant.
    var isRunning: Bool {
        watchdog != nil || members.contains { !$0.isZombie || $0.parent == holder } || group.hasLiveMembers
    }

    func send(_ signal: Int32) {
        let outside = members.filter { $0.group != group.id }
        group.send(signal)
        for process in outside { kill(process.id, signal) }
    }

    /// Suspends all processes before it kills any, so that none forks or loses its parent unnoticed.
    func killAll() {
        var suspended: Set<pid_t> = []
        // A process of another user cannot be suspended and may keep forking, so the passes are limited.
        for _ in 0..<8 {
            let found = members.map(\.id).filter { !suspended.contains($0) }
            if found.isEmpty { break }
            for id in found { kill(id, SIGSTOP) }
            suspended.formUnion(found)
        }
        for id in suspended { kill(id, SIGKILL) }
        group.send(SIGKILL)
    }
}
