/// Keeps the Consul services of members that a restored cluster does not have.
///
/// The leader deregisters the node of a member that is gone, with all of its services. A restore therefore turns such a node into
/// an external one, like a node that a client has registered through the catalog.
package enum FormerMemberNodes {
    /// Returns the nodes that it has converted, each with the number of its services.
    ///
    /// - Parameter names: of the new cluster's members.
    package static func convert(except names: [String], in store: any OrderedStore) throws
        -> [(node: String, services: Int)]
    {
        var (commands, converted): ([CatalogCommand], [(node: String, services: Int)]) = ([], [])
        var ledger: Ledger = try store.read { (view: any OrderedReader) in
            let reader = CatalogReader(view)
            for var node in try reader.offers(of: MemberNodes.service).map(\.node)
            where MemberNodes.isMember(node)
                && !names.contains(where: { CatalogNames.areSame($0, node.name) })
            {
                let count: Int = try reader.services(of: node.name).count { $0.id != MemberNodes.service }
                guard count > 0 else { continue }
                node.id = ""
                // Removing the check ends the sessions that depend on the member's life.
                commands += [
                    .register(CatalogRegistration(node)),
                    .deregister(node: node.name, service: MemberNodes.service, check: nil),
                    .deregister(node: node.name, service: nil, check: MemberNodes.check),
                ]
                converted.append((node.name, count))
            }
            return try Ledger(from: view)
        }
        guard !commands.isEmpty else { return [] }
        try store.write { (transaction: any OrderedTransaction) in
            var turn = Turn(in: transaction)
            for command in commands { _ = try ledger.apply(command.command, in: &turn) }
        }
        return converted
    }
}
