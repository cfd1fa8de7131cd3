import Coordination

/// What `internal/ui/services` says about the instances of one service.
final class ServiceSummary {
    /// The node of each instance.
    private(set) var nodes: [JSONValue] = []
    private(set) var (passing, warning, critical): (Int, Int, Int) = (0, 0, 0)
    private var allTags: [String] = []
    /// The stored form of the tags that were added last. Most instances repeat them.
    private var lastTags: [UInt8] = []
    /// Clients may spell one service in several ways.
    private var spellings: [[UInt8]] = []

    var tags: [String] { allTags.distinctByBytes().sorted() }

    /// One pass over the catalog. There is an element for each readable spelling of a name, in sorted order.
    static func all(in seen: SeenCatalog, using index: CatalogIndex) throws -> [(String, ServiceSummary)] {
        let contents = NodeContents(in: seen, using: index)
        var summaries: [[UInt8]: ServiceSummary] = [:]
        var named: [(String, ServiceSummary)] = []
        var (key, checks): ([UInt8], [CheckRow]) = ([], [])
        try seen.all.visitRows(of: .nodes) { nodeKey, stored in
            let node = try NodeRow(stored)
            let name: JSONValue? = seen.rights.allowsReading(.node, node.name) ? .text(node.name.text) : nil
            contents.move(to: nodeKey)
            for service: ServiceRow in try contents.allServices() {
                key.removeAll(keepingCapacity: true)
                CatalogNames.appendIdentity(of: service.name, to: &key)
                let summary: ServiceSummary = summaries[key] ?? ServiceSummary()
                if summary.spellings.isEmpty { summaries[key] = summary }
                try seen.budget.charge(steps: summary.spellings.count)
                if !summary.spellings.contains(where: { $0.withUnsafeBytes(service.name.equals) }) {
                    summary.spellings.append([UInt8](service.name))
                    if seen.rights.allowsReading(.service, service.name) {
                        named.append((service.name.text, summary))
                    }
                }
                guard let name else { continue }
                try contents.checks(of: service, into: &checks)
                summary.add(service, on: name, checks)
            }
            return true
        }
        return named.sorted { $0.0 < $1.0 }
    }

    private func add(_ service: ServiceRow, on node: JSONValue, _ checks: [CheckRow]) {
        nodes.append(node)
        for check: CheckRow in checks {
            if check.status.equals(CatalogCheck.passing) {
                passing += 1
            } else if check.status.equals(CatalogCheck.warning) {
                warning += 1
            } else if check.status.equals(CatalogCheck.critical) {
                critical += 1
            }
        }
        guard let tags: StoredList = service.tags, !lastTags.withUnsafeBytes(tags.bytes.equals) else {
            return
        }
        lastTags = [UInt8](tags.bytes)
        allTags += tags.texts
    }
}
