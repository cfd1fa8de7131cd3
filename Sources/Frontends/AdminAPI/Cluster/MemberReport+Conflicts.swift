/// A running server of another cluster that clients could take for this one.
package struct ConflictingServer: Sendable {
    package enum Kind: CaseIterable, Sendable {
        /// Both clusters have a quorum.
        case split
        /// Only the other cluster has a quorum.
        case outnumbered
        /// The other server reports no quorum.
        case stale
    }

    let kind: Kind
    /// Its name in quotes, or its hexadecimal ID if it has no name.
    let label: String
    let address: String

    package init(_ kind: Kind, label: String, address: String) {
        (self.kind, self.label, self.address) = (kind, label, address)
    }
}

// What `synod admin doctor` says about the servers of other clusters that a member is in contact with.
extension MemberReport {
    var conflictFindings: [Finding] {
        ConflictingServer.Kind.allCases.compactMap { (kind: ConflictingServer.Kind) -> Finding? in
            let servers: [String] = configuration.conflicts.filter { $0.kind == kind }.map {
                "\($0.label) at \($0.address)"
            }
            return servers.isEmpty ? nil : finding(kind, servers: servers.sorted().joined(separator: ", "))
        }
    }

    private func finding(_ kind: ConflictingServer.Kind, servers: String) -> Finding {
        switch kind {
        case .split:
            Finding(
                .error, "split",
                "\(name) is in contact with a second cluster, and both accept writes. Its servers include \(servers).",
                remedy: ClusterSurvey.separateClusterRemedy)
        case .outnumbered:
            Finding(
                .error, "second-cluster",
                "\(name) has no quorum, but another cluster in its place has one. Its servers include \(servers).",
                remedy: ClusterSurvey.separateClusterRemedy)
        case .stale:
            Finding(
                .warning, "stale-server",
                "\(name) is in contact with servers of another cluster that report no quorum: \(servers).",
                remedy:
                    "Stop those servers, and keep their data until you know that you do not need it. See docs/operations/lifecycle.md."
            )
        }
    }
}
