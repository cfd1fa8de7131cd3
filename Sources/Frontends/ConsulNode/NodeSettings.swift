import Coordination

/// What a server's configuration says about its node. The leader, which registers all members, does not know this.
package struct NodeSettings: Sendable {
    package static let builtInMeta: [CatalogPair] = [CatalogPair("consul-network-segment", "")]

    /// Nil for the host of the member's peer URL.
    package var address: String?
    /// At which the server advertises its server port.
    package var peerURL: String?
    package var meta: [String: String] = [:]

    package init() {}

    package func applied(to node: CatalogNode) -> CatalogNode {
        var node: CatalogNode = node
        node.meta = (Self.builtInMeta + meta.map { CatalogPair($0.key, $0.value) }).sorted {
            $0.name < $1.name
        }
        guard let address else { return node }
        let family: String = address.contains(":") ? "ipv6" : "ipv4"
        node.address = address
        node.taggedAddresses = ["lan", "lan_\(family)", "wan", "wan_\(family)"].map {
            CatalogPair($0, address)
        }
        return node
    }
}
