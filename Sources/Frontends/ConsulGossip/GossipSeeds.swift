import ConsulWire
import Coordination
import TextForms

/// A sample of HashiCorp's client agents, through which a server finds their pool after a restart or a cutover.
///
/// Only a promoted standby and a recovered cluster take them from the catalog. A cluster that was restored from a snapshot
/// for a test would otherwise contact the agents of the original.
package struct GossipSeeds: Equatable, Sendable {
    private static let maxCount: Int = 64

    /// `HOST:PORT` by node name.
    package private(set) var addresses: [String: String] = [:]

    package init(_ agents: [(name: String, address: String)]) {
        for agent in agents.sorted(by: { $0.name < $1.name }).prefix(Self.maxCount) {
            addresses[agent.name] = agent.address
        }
    }

    init(json: JSONValue?) {
        let members: [JSONValue.Member] = if case .members(let members)? = json { members } else { [] }
        self.init(
            members.compactMap { if case .text(let address) = $0.value { ($0.name, address) } else { nil } })
    }

    /// The agents of the migration's source. A restored backup has no such record, and so has no seeds.
    init(of record: MigrationRecord, in catalog: CatalogReader) throws {
        self.init(json: try catalog.document(.setting, Self.documentName(record)).map { JSONValue.kept($0) })
    }

    var json: JSONValue { .members(addresses.map { JSONValue.Member(name: $0.key, value: .text($0.value)) }) }

    /// Replicates the seeds to all members of the migration's target.
    package func command(for record: MigrationRecord) -> Command {
        let text = String(decoding: json.encoded(), as: UTF8.self)
        let document = CatalogDocument(.setting, Self.documentName(record), text: text)
        return CatalogCommand.changeDocuments([.put(document, index: nil)]).command
    }

    private static func documentName(_ record: MigrationRecord) -> String { "gossip-seeds-\(record.id)" }

    /// The addresses of the agents that the catalog still has, but the pool does not.
    func missing(from known: Set<String>, in catalog: CatalogReader) throws -> [String] {
        try addresses.filter {
            try !known.contains($0.key)
                && catalog.registeredCheck(RemoteAgent.check, on: $0.key)?.followsGossip == true
        }.map(\.value)
    }
}
