import Member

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
