import Coordination

// The queries that use the index. Each reads its candidates from the caller's view and applies the caller's ACLs.
extension CatalogIndex {
    /// Visits the readable checks with a status, or with any status for "any", on the nodes that have the metadata.
    /// The rows are valid during the call of `body`.
    ///
    /// - Parameter filter: allows leaving out checks that it does not select. The caller applies it to the others.
    /// - Returns: when a node or a service of those checks has last changed, also a service that is not readable; 0 if
    ///   there is none. With a filter it covers all nodes and services, so it does not depend on what was left out.
    @discardableResult
    func visitChecks(
        withStatus status: String, onNodesWith meta: [CatalogPair] = [], narrowedBy filter: Filter? = nil,
        in seen: SeenCatalog,
        _ body: (NodeRow, CheckRow, ServiceRow?) throws -> Void
    ) throws -> Int64 {
        let contents = NodeContents(in: seen, using: self)
        var latest: Int64 = filter == nil ? 0 : try max(seen.all.servicesIndex(), seen.all.nodesIndex())
        let query: SignatureQuery? = try filter.flatMap { try SignatureQuery($0, within: seen.budget) }
        let isAny: Bool = status == "any"
        for posting in try candidates(for: isAny ? .anyCheck : .status(status), matching: query, in: seen) {
            _ = posting.key.withUnsafeBytes(contents.move)
            guard let node: NodeRow = try contents.nodeRow(), seen.rights.allowsReading(.node, node.name),
                try node.has(meta)
            else { continue }
            // Most checks pass, so one pass over the node finds those faster than their IDs do.
            let ids: [String]? = status == CatalogCheck.passing ? nil : posting.ids
            func visit(_ check: CheckRow) throws {
                guard isAny || check.status.text == status else { return }
                latest = max(latest, node.modified)
                guard !check.serviceID.isEmpty else { return try body(node, check, nil) }
                guard let service: ServiceRow = try contents.service(check.serviceID, expectsMore: ids == nil)
                else { return }
                latest = max(latest, service.modified)
                guard seen.rights.allowsReading(.service, service.name) else { return }
                try seen.charge(checks: 1, tags: service.tags?.count ?? 0)
                try body(node, check, service)
            }
            guard let ids else {
                try contents.visitChecks(visit)
                continue
            }
            for id: String in ids { try contents.check(id).map(visit) }
        }
        return latest
    }

    /// The keys of a service's instances in the table of services, or nil if the index is ahead of the view. ACLs
    /// are not applied.
    func places(of service: [UInt8], in seen: SeenCatalog) throws -> [[UInt8]]? {
        try withServices(in: seen) { $0.places[service] ?? [] }
    }

    /// The names and tags of the readable services in the order of their first instances, or nil if the index is
    /// ahead of the view.
    func serviceVariants(in seen: SeenCatalog) throws -> [ServiceDirectory.Variant]? {
        guard let found = try withServices(in: seen, \.firstInstances) else { return nil }
        try seen.budget.charge(steps: found.reduce(0) { $0 + 32 + 16 * $1.variant.tags.count })
        return found.sorted { ServiceDirectory.precedes($0.place, $1.place) }.map(\.variant)
            .filter { seen.rights.allows(.read, .service, $0.name) }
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
        let reader = CatalogReader(view)
        return try candidates(for: .member, in: view, within: .unlimited)
            .compactMap { try reader.node($0.node) }.filter(MemberNodes.isMember)
            .map { ($0, try reader.registeredCheck(MemberNodes.check, on: $0.name)?.status) }
    }

    /// ACL rules are case-sensitive, so they are applied to the stored name and not to that of the posting.
    private func node(of posting: Posting, in seen: SeenCatalog) throws -> CatalogNode? {
        try seen.all.node(posting.node).flatMap { seen.rights.allows(.read, .node, $0.name) ? $0 : nil }
    }
}
