extension TreeReader {
    /// Whether the ACL of any znode hides its data from an anonymous client, or gives a named client more permissions.
    ///
    /// It stops at the first such znode, and reads only one byte of a znode with the open ACL.
    package func hasRestrictedNode() throws -> Bool {
        var isFound: Bool = false
        try TreeTable.nodes.visit(in: reader) { _, row in
            if NodeRecord.hasOpenACL(row) { return true }
            var record = NodeRecord()
            try record.decode(row, withData: false)
            isFound = Self.isRestrictive(record.access)
            return !isFound
        }
        return isFound
    }

    static func isRestrictive(_ acl: [AccessEntry]) -> Bool {
        let anonymous: Permissions = TreeActor(session: SessionID(0), attachment: 0).permissions(by: acl)
        return !anonymous.contains(.read) || acl.contains { !anonymous.isSuperset(of: $0.permissions) }
    }
}
