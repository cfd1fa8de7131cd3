extension Ledger {
    /// The families that a server has, one line each.
    public static let families: [any Space.Type] = [
        KeyValueSpace.self,
        TreeSpace.self,
        UserSpace.self,
        CatalogSpace.self,
        CellSpace.self,
    ]
}
