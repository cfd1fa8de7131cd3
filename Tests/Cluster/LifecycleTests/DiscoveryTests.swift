import Automata
import Lifecycle
import Member
import Testing

@Suite("An empty server's search for its cluster") struct DiscoveryTests {
    private static let url: String = "http://a:2380"
    private static let other: String = "http://b:2380"
    private static let candidate = JoinCandidate(name: "a", peerURLs: [url])

    /// The settings would give the server the member ID 2 in cluster 7.
    private func discovery(
        _ source: Discovery.Source, members: [UInt64] = [1, 2, 3], mayBootstrap: Bool = true,
        listed: [String] = []
    ) -> Discovery {
        let recipient = ClusterContact.Recipient(
            clusterID: 7, memberID: ProcessID(2),
            settings: ClusterContact.Settings(token: 0, member: Self.candidate, bootstrapList: []))
        let settings = Discovery.Settings(
            source: source, own: BootstrapAgreement.Report(candidate: Self.candidate, token: 0, expected: 1),
            recipient: recipient,
            initialMembers: members.map { Roster.Entry(id: ProcessID($0), name: "", peerURLs: []) },
            mayBootstrap: mayBootstrap, listeningTime: .seconds(1))
        return Discovery(settings, listed: listed, at: .zero)
    }

    /// - Parameter own: the ID of the member at the server's address.
    private func roster(cluster: UInt64 = 7, epoch: UInt64 = 1, own: UInt64?) -> Roster {
        var roster = Roster()
        (roster.clusterID, roster.epoch) = (cluster, epoch)
        roster.members = [Roster.Entry(id: ProcessID(1), name: "b", peerURLs: [Self.other])]
        if let own {
            roster.members.append(Roster.Entry(id: ProcessID(own), name: "a", peerURLs: [Self.url]))
        }
        return roster
    }

    private func asked(_ source: Discovery.Source, mayBootstrap: Bool = true, _ rosters: [Roster])
        -> Discovery
    {
        var search: Discovery = discovery(source, mayBootstrap: mayBootstrap)
        search.onRosters(rosters)
        return search
    }

    /// The cluster ID and the member ID with which the server joins.
    private func place(_ search: Discovery) -> [UInt64]? {
        guard case .done(.join(let place)) = search.phase else { return nil }
        return [place.clusterID, place.own.rawValue]
    }

    /// Runs rounds for 3 s, and returns the addresses of the last one.
    @discardableResult
    private func listen(_ search: inout Discovery, listed: [String] = []) -> [String] {
        var addresses: [String] = []
        for round: UInt64 in 0...15 {
            let now: Instant = Instant.zero + .milliseconds(round * 200)
            addresses = search.round(listed: listed, clientAgents: [], at: now)
        }
        return addresses
    }

    @Test("a server takes its place from the member that knows the latest configuration")
    func latestRoster() {
        func joining(_ rosters: [Roster]) -> Discovery {
            asked(.initialCluster, mayBootstrap: false, rosters)
        }
        #expect(joining([]).delay == .noMemberResponds)
        #expect(joining([roster(epoch: 0, own: 4)]).delay == .noMemberResponds)
        #expect(joining([roster(own: nil)]).delay == .notAdded)
        let (old, new): (Roster, Roster) = (roster(epoch: 2, own: 4), roster(epoch: 4, own: 5))
        #expect(place(joining([old, new])) == [7, 5])
        #expect(place(joining([new, old])) == [7, 5])
    }

    @Test("an initial member goes on with its settings, unless they give it an outdated ID")
    func initialMember() {
        #expect(asked(.initialCluster, []).phase == .done(.proceed))
        #expect(asked(.initialCluster, [roster(own: 2)]).phase == .done(.proceed))
        #expect(asked(.initialCluster, [roster(cluster: 8, own: 9)]).phase == .done(.proceed))
        #expect(place(asked(.initialCluster, [roster(own: 9)])) == [7, 9])
        #expect(place(asked(.initialCluster, [roster(cluster: 8, own: 2)])) == [8, 2])
    }

    @Test(
        "a server that has seen its cluster waits to be added, and does not bootstrap when that falls silent")
    func waitingToBeAdded() {
        for source: Discovery.Source in [.initialCluster, .memberFile] {
            var search: Discovery = asked(source, [roster(own: nil)])
            #expect(search.delay == .notAdded)
            search.onRosters([])
            #expect(search.phase == .askingMembers && search.delay == .noMemberResponds)
        }
    }

    @Test("a Consul server asks to be added, and counts the servers if its list may name client agents")
    func retryJoin() {
        let stranger: Discovery = asked(.retryJoin(expected: 2), [roster(own: nil)])
        #expect(stranger.phase == .done(.searchByAddress(expected: 0)))
        #expect(asked(.retryJoin(expected: 2), []).phase == .done(.searchByAddress(expected: 2)))
        #expect(asked(.retryJoin(expected: nil), []).phase == .done(.proceed))
    }

    @Test("a founder listens before it bootstraps, and rejoins a cluster that contacts it")
    func founder() {
        #expect(discovery(.initialCluster, members: [2], mayBootstrap: false).phase == .done(.noOtherMember))
        var alone: Discovery = discovery(.initialCluster, members: [2])
        #expect(alone.phase == .listening)
        var contacted: Discovery = alone
        listen(&alone)
        #expect(alone.phase == .done(.proceed))

        let member = JoinCandidate(name: "b", peerURLs: [Self.other])
        let early: BootstrapAgreement.Report? = contacted.onRequest(from: member, at: .zero)
        #expect(early == nil)
        contacted.onContact(
            ClusterContact(clusterID: 7, formation: 1, sender: ProcessID(5), receiver: ProcessID(2)),
            from: "b")
        listen(&contacted)
        #expect(contacted.delay == .formerCluster(7, address: "b"))
        _ = contacted.onRequest(from: member, at: .zero)
        let addresses: [String] = listen(&contacted)
        #expect(addresses == [Self.other])
        contacted.onAnswer(.running(clusterID: 7, leaderURLs: []), from: Self.other, askedAt: .zero)
        contacted.onAnswer(.admitted(roster(own: 2)), from: Self.other, askedAt: .zero)
        #expect(place(contacted) == [7, 2])
    }

    @Test("a server that lists only itself bootstraps, unless its former cluster has contacted it")
    func bootstrap() {
        var search: Discovery = discovery(.addresses)
        var contacted: Discovery = search
        listen(&search)
        #expect(search.phase == .done(.bootstrap([Self.candidate])))
        contacted.onContact(
            ClusterContact(clusterID: 9, formation: 1, sender: ProcessID(5), receiver: ProcessID(2)),
            from: "b")
        listen(&contacted)
        #expect(contacted.phase == .listening && contacted.delay == .formerCluster(9, address: "b"))
    }

    @Test("only a listed address chooses the cluster, and two listed clusters are an error")
    func listedAddresses() {
        var search: Discovery = discovery(.addresses, listed: ["b", "c"])
        search.onAnswer(.running(clusterID: 9, leaderURLs: []), from: "stranger", askedAt: .zero)
        search.onAnswer(.refused("no"), from: "stranger", askedAt: .zero)
        search.onAnswer(.running(clusterID: 8, leaderURLs: ["leader"]), from: "b", askedAt: .zero)
        search.onAnswer(.admitted(roster(cluster: 9, own: 4)), from: "stranger", askedAt: .zero)
        let addresses: [String] = listen(&search, listed: ["b", "c"])
        #expect(search.clusterID == 8 && addresses == ["b", "c", "leader"])

        var refused: Discovery = search
        refused.onAnswer(.refused("no"), from: "leader", askedAt: .zero)
        #expect(refused.phase == .done(.refused(by: "leader", reason: "no")))
        search.onAnswer(.running(clusterID: 9, leaderURLs: []), from: "c", askedAt: .zero)
        #expect(search.phase == .done(.twoClusters(8, 9, address: "c")))
    }
}
