import Lifecycle

/// How a server with an empty data directory finds its cluster without a list of initial members.
package struct JoinOptions: Hashable, Sendable {
    /// Peer URLs. A host name stands for all of its addresses.
    package var urls: [String]
    /// The least number of servers that bootstrap a new cluster, or 0 to wait for one.
    package var expected: Int

    package init(urls: [String], expected: Int) {
        self.urls = urls
        self.expected = expected
    }
}

extension ServerOptions {
    /// Whether the advertised peer URLs are meant for every start, as with `--join` and Consul's files.
    var statesCurrentAddress: Bool { join != nil || joinDatacenter != nil }

    /// Makes an empty server look for its cluster at these peer URLs, as with `--join`.
    mutating func search(_ urls: [String], expecting expected: Int) {
        join = JoinOptions(urls: urls, expected: expected)
        initialCluster = [InitialMember(name: name, peerURLs: advertisePeerURLs.sorted())]
    }

    /// Where the settings say that members are.
    var listedPeerURLs: [PeerURL] {
        PeerURL.valid(in: (join?.urls ?? []) + initialCluster.flatMap(\.peerURLs))
    }

    /// A hash of Consul's datacenter, or 0 without one.
    var datacenterHash: UInt64 {
        guard let joinDatacenter else { return 0 }
        var hash = IdentityHash()
        hash.add(joinDatacenter)
        return hash.value
    }

    /// What this server says about itself in a `JoinRequest`. The default token without a datacenter is sent as 0.
    func joinReport() -> BootstrapAgreement.Report {
        var hash = IdentityHash()
        hash.add(clusterToken)
        if let joinDatacenter { hash.add(joinDatacenter) }
        let isDefault: Bool =
            joinDatacenter == nil && clusterToken == ServerOptions(dataDirectory: "").clusterToken
        let urls: [String] = advertisePeerURLs.compactMap { try? PeerURL($0).description }
        return BootstrapAgreement.Report(
            candidate: JoinCandidate(name: name, peerURLs: urls), token: isDefault ? 0 : hash.value,
            expected: join?.expected ?? 0)
    }
}
