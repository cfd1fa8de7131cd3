import DNS
import NIOCore

/// Consul's `domain`, `alt_domain` and `dns_config`. TTLs are in seconds.
package struct DNSSettings: Sendable {
    package var nodeTTL: UInt32 = 0
    /// By service name. A key that ends in `*` applies to all names that begin with the rest of it.
    package var serviceTTLs: [String: UInt32] = [:]
    /// Leaves out instances that have a warning.
    package var onlyPassing: Bool = false
    /// The most A and AAAA records for a service, or 0 for no limit.
    package var addressLimit: Int = 0
    /// The most instances in a UDP response without EDNS.
    package var udpAnswerLimit: Int = 3
    package var marksTruncation: Bool = true
    /// Whether node metadata is also sent in the additional section.
    package var addsNodeMeta: Bool = true
    package var recursorTimeout: TimeAmount = .seconds(2)
    /// The refresh, retry and expire times of the SOA record, and the TTL of negative responses.
    package var soaTimes: [UInt32] = [3600, 600, 86400, 0]

    private let domain: DomainName
    private let alternativeDomain: DomainName?

    package init(domain: String = "consul", alternativeDomain: String? = nil) {
        self.domain = DomainName(domain)
        self.alternativeDomain = alternativeDomain.map { DomainName($0) }
    }

    var domainText: String { domain.description }
    var alternativeDomainText: String? { alternativeDomain?.description }

    /// The longer of the domains that contain the name, or else the main one.
    func domain(for name: DomainName) -> DomainName {
        guard let other: DomainName = alternativeDomain, let rest: [String] = name.labels(before: other)
        else {
            return domain
        }
        return rest.count < name.labels(before: domain)?.count ?? .max ? other : domain
    }

    /// Whether the catalog cannot know the name, because it is neither in one of the domains nor a reverse name.
    func isForeign(_ name: DomainName) -> Bool {
        NameMeaning(name, datacenter: "", domain: domain(for: name)) == .foreign
    }

    package func isForeign(query packet: [UInt8]) -> Bool {
        (try? DomainQuestion(packet)).map { isForeign($0.name) } ?? false
    }

    func ttl(ofService name: String) -> UInt32 {
        guard !serviceTTLs.isEmpty else { return 0 }
        let name: String = name.lowercased()
        if let exact: UInt32 = serviceTTLs[name] { return exact }
        return serviceTTLs.filter { $0.key.hasSuffix("*") && name.hasPrefix(String($0.key.dropLast())) }
            .max { $0.key.count < $1.key.count }?.value ?? 0
    }
}
