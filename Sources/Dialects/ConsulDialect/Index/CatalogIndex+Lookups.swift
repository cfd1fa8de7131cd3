import Coordination

// The queries that use the index. Each reads its candidates from the caller's view and applies the caller's ACLs.
extension CatalogIndex {
    /// The readable checks with a status, or with any status for "any", on the nodes that `isWanted` selects.
    func checks(withStatus status: String, in seen: SeenCatalog, onNodes isWanted: (CatalogNode) -> Bool)
        throws
        -> [(node: String, check: CatalogCheck, service: CatalogService?)]
    {
        var found: [(node: String, check: CatalogCheck, service: CatalogService?)] = []
        for posting in try candidates(for: status == "any" ? .anyCheck : .status(status), in: seen) {
            guard let node = try node(of: posting, in: seen), isWanted(node) else { continue }
            let checks: [CatalogCheck] =
                try posting.ids?.compactMap { try seen.all.registeredCheck($0, on: node.name) }
                ?? seen.all.checks(of: node.name)
            let matching: [CatalogCheck] = checks.filter { status == "any" || $0.status == status }
            found += try seen.readable(matching, of: node.name).map { (node.name, $0.check, $0.service) }
        }
        return found
    }

    /// The first readable node with an IP address.
    func node(withAddress address: [UInt8], in seen: SeenCatalog) throws -> CatalogNode? {
        for posting in try candidates(for: .nodeAddress(address), in: seen) {
            if let node = try node(of: posting, in: seen), NameAnswers.address(node.address) == address {
                return node
            }
        }
        return nil
    }

    /// The first readable service with an IP address, whether or not its node is readable.
    func service(withAddress address: [UInt8], in seen: SeenCatalog) throws -> CatalogService? {
        func matches(_ service: CatalogService) -> Bool {
            NameAnswers.address(service.address) == address
                && seen.rights.allows(.read, .service, service.name)
        }
        for posting in try candidates(for: .serviceAddress(address), in: seen) {
            for id in try posting.ids ?? seen.all.services(of: posting.node).map(\.id) {
                if let service = try seen.all.registeredService(id, on: posting.node), matches(service) {
                    return service
                }
            }
        }
        return nil
    }

    /// The readable nodes that may have a client agent.
    func clientAgentCandidates(in seen: SeenCatalog) throws -> [CatalogNode] {
        try candidates(for: .clientAgent, in: seen).compactMap { try node(of: $0, in: seen) }
    }

    /// The nodes of current and former members, with the status of their `serfHealth` check. Call this on a
    /// worker thread.
    func memberNodes(in view: any OrderedReader) throws -> [(node: CatalogNode, status: String?)] {
        let reader: CatalogReader = CatalogReader(view)
        return try candidates(for: .member, in: view, within: .unlimited)
            .compactMap { try reader.node($0.node) }.filter(MemberNodes.isMember)
            .map { ($0, try reader.registeredCheck(MemberNodes.check, on: $0.name)?.status) }
    }

    /// ACL rules are case-sensitive, so they are applied to the stored name and not to that of the posting.
    private func node(of posting: Posting, in seen: SeenCatalog) throws -> CatalogNode? {
        try seen.all.node(posting.node).flatMap { seen.rights.allows(.read, .node, $0.name) ? $0 : nil }
    }
}
