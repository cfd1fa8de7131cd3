import Coordination

/// Users, roles and whether clients are bound by them, as etcd keeps them (its `auth` package).
extension SnapshotBucket {
    static func ofUsers(_ users: UserReader) throws -> [SnapshotBucket] {
        let rules = try users.rules()
        var writer = ProtobufWriter()
        func message(_ write: (inout ProtobufWriter) -> Void) -> [UInt8] {
            writer.removeAll()
            write(&writer)
            return writer.bytes
        }
        let roles = try users.roleNames().map { name in
            let permissions = try users.role(name) ?? []
            return BoltPage.Element(
                key: name,
                value: message { writer in
                    writer.bytes(name, field: 1)
                    for permission in permissions {
                        writer.message(field: 2) {
                            $0.int64(Int64(permission.kind.rawValue), field: 1)
                            $0.bytes(permission.range.key, field: 2)
                            $0.bytes(permission.range.wireEnd, field: 3)
                        }
                    }
                })
        }
        let records = try users.userNames().compactMap { name in
            try users.user(name).map { user in
                BoltPage.Element(
                    key: name,
                    value: message { writer in
                        writer.bytes(name, field: 1)
                        writer.bytes(user.passwordHash ?? [], field: 2)
                        for role in user.roles { writer.element(role, field: 3) }
                        writer.message(field: 4) { $0.bool(user.passwordHash == nil, field: 1) }
                    })
            }
        }
        return [
            SnapshotBucket(
                name: "auth",
                entries: [
                    BoltPage.Element(key: Array("authEnabled".utf8), value: [rules.areEnabled ? 1 : 0]),
                    BoltPage.Element(key: Array("authRevision".utf8), value: bigEndian(rules.revision)),
                ]), SnapshotBucket(name: "authRoles", entries: roles),
            SnapshotBucket(name: "authUsers", entries: records),
        ]
    }
}
