import Glibc

/// What `agent/host` says about the machine.
enum HostReport {
    static var current: JSONValue {
        var system = utsname()
        uname(&system)
        func text<Field>(_ field: inout Field) -> JSONValue {
            .text(withUnsafeBytes(of: &field) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) })
        }
        var disk = Glibc.statvfs()
        _ = statvfs("/", &disk)
        let page = sysconf(Int32(_SC_PAGESIZE))
        let (pages, free) = (sysconf(Int32(_SC_PHYS_PAGES)), sysconf(Int32(_SC_AVPHYS_PAGES)))
        let block = UInt64(disk.f_frsize)
        return .object([
            "Memory": .object(["total": .number(pages * page), "available": .number(free * page)]),
            "CPU": .list(
                (0..<sysconf(Int32(_SC_NPROCESSORS_ONLN))).map { .object(["cpu": .number($0)]) }),
            "Host": .object([
                "hostname": text(&system.nodename), "os": .text("linux"),
                "kernelVersion": text(&system.release), "kernelArch": text(&system.machine),
            ]),
            "Disk": .object([
                "path": .text("/"), "total": .number(UInt64(disk.f_blocks) * block),
                "free": .number(UInt64(disk.f_bavail) * block),
            ]), "CollectionTime": .number(Timestamp.now * 1_000_000_000), "Errors": .null,
        ])
    }
}
