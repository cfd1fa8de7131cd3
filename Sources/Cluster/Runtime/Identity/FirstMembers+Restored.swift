extension FirstMembers {
    /// Refuses the first start of a directory that was restored as a cluster of one, if the server's settings expect peers.
    /// Every server that is restored and started in this way would be a separate cluster.
    ///
    /// A server may still be restored alone for the others to join it. It has then been restored with its own peer URLs,
    /// which takes an explicit member list.
    func checkRestoredAlone(against options: ServerOptions) throws {
        guard origin != nil, members.count == 1, !options.forcesNewCluster else { return }
        let advertised: [String] = options.advertisePeerURLs.compactMap { try? PeerURL($0).description }
        let listsPeers: Bool = options.initialCluster.count > 1
        let seeksPeers: Bool = options.discoversMembers || options.join.map { $0.expected != 1 } == true
        guard listsPeers || seeksPeers && advertised.sorted() != members[0].peerURLs.sorted() else { return }
        let alone: String =
            listsPeers
            ? "start it once with settings that list no other member"
            : "restore it with an --initial-cluster that lists only this member and its peer URLs"
        throw ServerError(
            .badOptions,
            """
            cannot start on \(options.dataDirectory): it was restored as a cluster of one, but this server's settings expect \
            other members, which would become separate clusters. Restore every member again with an --initial-cluster that \
            lists them all. To let the others join this server with empty data directories instead, \(alone)
            """)
    }
}
