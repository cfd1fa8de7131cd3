import AdminAPI
import CommandSupport
import Coordination
import EtcdProtobuf
import Runtime

extension MigrationCheck {
    mutating func checkEtcd() throws {
        let (source, server): (MigrationSource, Server) = (source, server)
        let connection: EtcdConnection = try reach { (url: ServerURL) in
            let connection = try EtcdConnection(url, of: source)
            _ = try connection.header(isNotOf: server)
            return connection
        }
        var sizes = Sizes(limit: server.limits.requestBytes)
        try connection.visitPages(at: 0) { (pairs: [KeyValue], _: KeyRange) in
            for pair in pairs {
                sizes.add(
                    pair.key, valueBytes: pair.value.count,
                    requestBytes: pair.key.count + pair.value.count + 16)
            }
        }
        let status: EtcdStatusResponse = try connection.call("Maintenance/Status", EtcdStatusRequest())
        // The history moves too.
        sizes.bytes = max(sizes.bytes, Int(status.dbSizeInUse))
        check(sizes, limitFlag: "--max-request-bytes", stored: 1, inMemory: 0)
        if case let alarms = try connection.corruptMembers(),
            alarms.contains(where: { $0 & ~0xFFFF != (record?.id ?? 0) & ~0xFFFF })
        {
            add(
                beforeCutover, "fence",
                "The source has a CORRUPT alarm of its own, or another cluster has taken over from it.",
                remedy: "Find out why with etcdctl alarm list before you disarm it.")
        }
        if try !connection.accessVersion().isExact {
            add(
                .warning, "authentication",
                "This release of etcd does not show changes of passwords and permissions.",
                remedy: "Change none on etcd once the cutover has begun.")
        }
        let leases: EtcdLeaseLeasesResponse = try connection.call(
            "Lease/LeaseLeases", EtcdLeaseLeasesRequest(), seconds: 10)
        note(
            "etcd \(status.version) has \(counted(sizes.count, "key")) and \(counted(leases.leases.count, "lease")). "
                + "It does not list its clients; ss -tn on its machines does.")
    }
}
