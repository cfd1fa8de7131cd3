import Coordination

extension RemoteAgent {
    /// Nodes that have such an agent, or had one.
    static func nodes(
        in reader: SeenCatalog, using index: CatalogIndex, besides members: [ServiceMember]
    ) throws -> [(node: CatalogNode, check: CatalogCheck)] {
        try index.clientAgentCandidates(in: reader).compactMap {
            node -> (node: CatalogNode, check: CatalogCheck)? in
            guard !members.contains(where: { $0.name == node.name }) else { return nil }
            let found = try reader.all.registeredCheck(Self.check, on: node.name)
            return found.flatMap { $0.isOfClientAgent ? (node, $0) : nil }
        }
    }
}
