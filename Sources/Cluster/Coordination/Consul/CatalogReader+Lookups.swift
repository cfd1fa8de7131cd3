// Reads one service or check by its ID, at a cost that does not depend on the size of its node.
extension CatalogReader {
    package func registeredService(_ id: String, on node: String) throws -> CatalogService? {
        try CatalogTable.services.withValue(of: CatalogNames.key(node, id), in: reader) {
            try CatalogService(tableValue: $0)
        }
    }

    package func registeredCheck(_ id: String, on node: String) throws -> CatalogCheck? {
        try CatalogTable.checks.withValue(of: CatalogNames.key(node, id), in: reader) {
            try CatalogCheck(tableValue: $0)
        }
    }
}

extension CatalogNames {
    /// A dictionary key that is equal for two names exactly when the catalog treats them as one. `String` is
    /// unsuitable: it distinguishes letter case and ignores Unicode normal form, and the catalog does the
    /// opposite.
    package static func identity(of name: String) -> [UInt8] { key(name) }
}
