extension CatalogReader {
    /// The compare-and-set operations that rewrite each check which spells the ID of this service
    /// differently.
    package func relinkingOperations(for serviceID: String, on node: String) throws -> [PlaceOperation] {
        // A service that has not changed since its creation has only ever had one spelling.
        guard let service = try registeredService(serviceID, on: node), service.modified != service.created
        else {
            return []
        }
        return try checks(of: node)
            .filter { !$0.serviceID.isEmpty && $0.serviceID != service.id }
            .filter { CatalogNames.areSame($0.serviceID, service.id) }
            .map { PlaceOperation(.setAtIndex, .check($0, on: node), index: UInt64($0.modified)) }
    }
}
