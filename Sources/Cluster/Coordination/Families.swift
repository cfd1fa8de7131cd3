extension Ledger {
    /// The families that a server has, one line each.
    public static let families: [any Space.Type] = [
        KeyValueSpace.self,
        TreeSpace.self,
        UserSpace.self,
        CatalogSpace.self,
        CellSpace.self,
    ]

    /// Whether a migration may replace the data of ZooKeeper's or Consul's API. A server that starts from their
    /// configuration files describes itself there.
    static func isUnused(_ space: SpaceID, in reader: any OrderedReader) throws -> Bool {
        guard space == .catalog else { return try TreeReader(reader).descendantCount(of: TreePath.root) <= 3 }
        let catalog = CatalogReader(reader)
        var hasKey: Bool = false
        try catalog.visitKeys(atOrAfter: []) { _ in
            hasKey = true
            return false
        }
        return try !hasKey && catalog.nodes().allSatisfy(MemberNodes.isMember) && catalog.sessions().isEmpty
    }

    /// Rises with every change to etcd's users and roles.
    static func usersRevision(in reader: any OrderedReader) throws -> Int64 {
        try UserReader(reader).rules().revision
    }
}
