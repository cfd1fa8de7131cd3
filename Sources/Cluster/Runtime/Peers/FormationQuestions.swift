import Automata
import Member
import NIOCore
import Replica

/// Asks other processes how the cluster was formed, and says in the log why one cannot be asked. What they answer comes to
/// the host. Used on the peers' event loop only.
final class FormationQuestions: @unchecked Sendable {
    /// One question at a time goes to a member by each way.
    private struct Way: Hashable {
        let member: ProcessID
        /// Nil where it is to call back.
        let url: PeerURL?
    }

    /// Of the reasons that are remembered for a member, so that each stands in the log once.
    private static let reasonsLimit = 16

    private var underWay: Set<Way> = []
    private var listedURLs: [PeerURL] = []
    private var askedMembers: Set<ProcessID> = []
    private var formedMembers: Set<ProcessID> = []
    /// Set once the member ID has turned out to be another member's. No later answer may let the process take part.
    private var hasWrongID: Bool = false
    private var toldReasons: [ProcessID: Set<String>] = [:]

    func ask(_ greeting: PeerGreeting, at urls: [PeerURL], in network: PeerNetwork) {
        askedMembers.insert(greeting.receiver)
        for url in urls where !listedURLs.contains(url) { listedURLs.append(url) }
        for url in urls { ask(greeting, by: .dialling(url), in: network) }
        guard toldReasons[greeting.receiver] != nil else { return }
        ask(greeting, by: .callBack(of: greeting.receiver, network.callBacks, reason: ""), in: network)
    }

    private func ask(_ greeting: PeerGreeting, by route: PeerRoute, in network: PeerNetwork) {
        let way = Way(member: greeting.receiver, url: route.url)
        guard underWay.insert(way).inserted else { return }
        PeerInquiry.ask(
            route, greeting, by: network.encryption, on: network.loop,
            within: TimeAmount(network.times.greeting),
            callBack: { if let url = way.url { network.callBack(way.member, at: url, because: "") } }
        ).whenComplete { [self] result in
            underWay.remove(way)
            switch result {
            case .success(let answer):
                if let news = answer.news {
                    onNews(news, by: way, in: network)
                } else if answer.verdict != .welcome {
                    onRefusal(answer, of: greeting, by: way, in: network)
                }
            case .failure(let error): tell(reason(of: error), of: way, to: network.report)
            }
        }
    }

    /// An empty server gets its member ID from its address. If addresses were reassigned, that is the ID of another
    /// member, which would then stop as a duplicate although it has the data. Only the names show the mistake.
    private func onNews(_ news: FormationMessage, by way: Way, in network: PeerNetwork) {
        guard case .formed(let formation, let disk) = news, !formation.isFounder(network.own, disk) else {
            _ = network.host.offer(.formation(news, from: way.member))
            return
        }
        fetchMembers(by: way, in: network) { [self] (members: [Roster.Entry]) in
            guard !hasWrongID else { return }
            formedMembers.insert(way.member)
            let isNewName: Bool = !members.contains { $0.name == network.ownName }
            guard let owner: Roster.Entry = members.first(where: { $0.id == network.own }),
                !owner.name.isEmpty, owner.name != network.ownName,
                !(isNewName && hasQuorumAnswered(of: members))
            else {
                _ = network.host.offer(.formation(news, from: way.member))
                return
            }
            if isNewName {
                let reason: String = """
                    this empty server has the address of member "\(owner.name)", and replaces it only while the \
                    other members have a quorum
                    """
                return tell(reason, of: way, to: network.report)
            }
            hasWrongID = true
            network.host.send(
                .failed(
                    """
                    cannot rejoin the cluster: this server has no data, and has the name of member "\(network.ownName)" \
                    but the address of member "\(owner.name)". Start the members that have their data, run synod admin \
                    member remove \(network.ownName), empty this server's data directory, and add it as a new member
                    """))
        }
    }

    /// Whether the cluster can do without the data of the member whose ID this server has.
    private func hasQuorumAnswered(of members: [Roster.Entry]) -> Bool {
        let voters: [ProcessID] = members.filter { !$0.isLearner }.map(\.id)
        // Only the members in this server's own list can be asked.
        let needed: Int = min(voters.count / 2 + 1, voters.count(where: askedMembers.contains))
        return voters.count(where: formedMembers.contains) >= needed
    }

    /// Members may have swapped addresses, and any of them knows the formation.
    private func onRefusal(
        _ answer: PeerGreetingAnswer, of greeting: PeerGreeting, by way: Way, in network: PeerNetwork
    ) {
        if answer.verdict == .otherCluster, answer.formation != 0, answer.member == way.member {
            joinIfRestored(by: way, clusterID: answer.clusterID, in: network)
        }
        guard answer.verdict == .otherMember, answer.formation != 0, let url: PeerURL = way.url else {
            return tell(answer.reason(for: greeting), of: way, to: network.report)
        }
        fetchMembers(by: way, in: network) { [self] (members: [Roster.Entry]) in
            guard network.formation.known == nil else { return }
            guard answer.member != network.own,
                members.contains(where: { $0.id == network.own && $0.name == network.ownName })
            else {
                let remedy: String =
                    ". The cluster already exists; if this lasts, restart this server with an empty data directory"
                return tell(answer.reason(for: greeting) + remedy, of: way, to: network.report)
            }
            var redirected: PeerGreeting = greeting
            redirected.receiver = answer.member
            ask(redirected, by: .dialling(url), in: network)
        }
    }

    /// A restore gives a cluster another ID than its members' options do. An empty server that could not ask anybody
    /// when it started (`Discovery`) has taken the ID from its options, and must start over.
    private func joinIfRestored(by way: Way, clusterID: UInt64, in network: PeerNetwork) {
        guard let url: PeerURL = way.url, network.restartToJoin != nil else { return }
        fetchMembers(by: way, of: clusterID, in: network) { (members: [Roster.Entry]) in
            guard network.formation.known == nil,
                members.contains(where: { $0.id == network.own && $0.name == network.ownName }),
                let restart = network.restartToJoin.take()
            else { return }
            network.report(
                .warning,
                """
                this server has no data, and is a member of the restored cluster \(hex(clusterID), as: "cluster-id") \
                at \(url, as: "remote-addr"); restarting to join it
                """)
            do { try restart(url) } catch {
                network.host.send(.failed("cannot prepare the data directory to rejoin: \(error)"))
            }
        }
    }

    /// For a reverse connection, all listed addresses are asked. The list is empty if none of them sends one.
    private func fetchMembers(
        by way: Way, of clusterID: UInt64? = nil, in network: PeerNetwork,
        then use: @escaping @Sendable ([Roster.Entry]) -> Void
    ) {
        underWay.insert(way)
        let urls: [PeerURL] = way.url.map { [$0] } ?? listedURLs
        let requests: [EventLoopFuture<Roster>] = urls.map {
            PeerInquiry.roster(
                asking: $0, by: network.encryption, on: network.loop,
                within: IdentityProbe(network: network).timeout)
        }
        EventLoopFuture.whenAllComplete(requests, on: network.loop).whenSuccess { [self] results in
            underWay.remove(way)
            let rosters: [Roster] = results.compactMap { try? $0.get() }.filter {
                $0.clusterID == clusterID ?? network.clusterID
            }
            use(rosters.max { $0.epoch < $1.epoch }?.members ?? [])
        }
    }

    private func tell(_ reason: String, of way: Way, to report: Reporter) {
        guard let url = way.url, toldReasons[way.member, default: []].count < Self.reasonsLimit,
            toldReasons[way.member, default: []].insert("\(url): \(reason)").inserted
        else { return }
        report(
            .warning,
            "cannot get the bootstrap state from \(member: way.member, as: "remote-member-id") at "
                + "\(url, as: "remote-addr"): \(reason, as: "error")")
    }
}
