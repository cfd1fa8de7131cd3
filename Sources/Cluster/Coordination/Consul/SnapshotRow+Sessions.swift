/// What a saved snapshot needs to bring its sessions back. The methods throw `StoreError` for bytes that cannot be decoded.
extension SnapshotRow {
    /// Nil unless the row is a key that a session holds.
    package func heldKey() throws -> CatalogKey? {
        guard table == Self.keysTable, try value.withUnsafeBytes({ try KeyRow($0).session }) != nil else {
            return nil
        }
        return try value.withUnsafeBytes { try CatalogKey(tableValue: $0) }
    }

    /// Nil unless the row is a prepared query.
    package func query() throws -> CatalogQuery? {
        guard table != Self.keysTable, case .query(let query)? = try SnapshotRecord(self) else { return nil }
        return query
    }
}

extension CatalogSession {
    package var snapshotValue: [UInt8] { tableValue }

    package init(snapshotValue: [UInt8]) throws {
        self = try snapshotValue.withUnsafeBytes { try CatalogSession(tableValue: $0) }
    }
}
