/// Rows for data that comes from another system. A restore assigns their indexes.
extension SnapshotRow {
    package init(key: [UInt8], value: [UInt8], flags: UInt64, lockIndex: UInt64) {
        var record = CatalogKey(value: value)
        (record.flags, record.lockIndex) = (flags, lockIndex)
        self.init(table: 1, key: key, value: record.tableValue)
    }

    package init(_ node: CatalogNode) { self.init(table: 2, key: [], value: node.tableValue) }

    package init(_ service: CatalogService, on node: String) {
        self.init(table: 3, key: Array(node.utf8), value: service.tableValue)
    }

    package init(_ check: CatalogCheck, on node: String) {
        self.init(table: 4, key: Array(node.utf8), value: check.tableValue)
    }

    package init(_ query: CatalogQuery) { self.init(table: 5, key: [], value: query.tableValue) }

    package init(_ document: CatalogDocument) {
        var encoder = CommandEncoder(capacity: 32 + document.text.utf8.count)
        encoder.write(row: document)
        self.init(table: 6, key: CatalogDocument.row(document.kind, document.name), value: encoder.bytes)
    }
}
