import Glibc

/// The descriptors and the memory that the operating system grants this process.
package enum ProcessResources {
    /// Raises the soft limit of open files, which is often 1,024, to the hard limit and returns the result.
    package static func raiseDescriptorLimit() -> Int {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var files = rlimit()
        guard getrlimit(resource, &files) == 0 else { return 1024 }
        var raised = rlimit(rlim_cur: files.rlim_max, rlim_max: files.rlim_max)
        return Int(clamping: setrlimit(resource, &raised) == 0 ? raised.rlim_cur : files.rlim_cur)
    }

    /// The machine's memory, or the lowest limit of the process's cgroups if that is less.
    package static var memoryBytes: Int {
        let physical = sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE))
        return min(physical, cgroupMemoryBytes(read: ProcessSample.read) ?? .max)
    }

    /// Reads the limits of cgroup v1 and v2. A parent's limit binds too, and in a container only the root of
    /// the hierarchy may be visible, so every level of the path is read.
    static func cgroupMemoryBytes(read: (String) -> String?) -> Int? {
        var limits: [Int] = []
        for line in (read("/proc/self/cgroup") ?? "").split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            let isUnified = fields[1].isEmpty
            guard isUnified || fields[1].split(separator: ",").contains("memory") else { continue }
            let root = isUnified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory"
            let file = isUnified ? "memory.max" : "memory.limit_in_bytes"
            let folders = fields[2].split(separator: "/").map(String.init)
            for depth in 0...folders.count {
                let path = ([root] + folders[..<depth] + [file]).joined(separator: "/")
                if let text = read(path), let bytes = Int(text.prefix { $0 != "\n" }) { limits.append(bytes) }
            }
        }
        return limits.min()
    }
}
