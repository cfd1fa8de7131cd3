import Automata
import Coordination
import Paxos
import Replica

// The members: which processes get links, what clients and joining processes are told, and how a process
// catches up that has missed a change.
extension MembershipWatch {
    /// Links and the clients' list follow the configuration. A member's addresses are those that it has
    /// published, or else those of the first start.
    mutating func follow(_ member: borrowing MemberCore, at now: Instant, _ outputs: inout [Output]) {
        let (configuration, published) = (member.replica.configuration, member.applier.members)
        var roster = Roster()
        (roster.clusterID, roster.formation) = (settings.clusterID, formation?.nonce ?? 0)
        roster.epoch = configuration.epoch
        var shown: [ServiceMember] = []
        for id in (configuration.voters + configuration.learners).sorted() {
            let first = (settings.firstMembers + reportedRoster.members).first { $0.id == id }
            let known = published.first { $0.id == id.rawValue }
            let entry = Roster.Entry(
                id: id, name: known?.name ?? first?.name ?? "",
                peerURLs: known?.peerURLs ?? first?.peerURLs ?? [],
                isLearner: configuration.isLearner(id))
            var one = ServiceMember(
                id: id.rawValue, name: entry.name, peerURLs: entry.peerURLs,
                clientURLs: known?.clientURLs ?? [],
                isLearner: entry.isLearner)
            one.awaitsVote = entry.isLearner && known?.awaitsVote == true
            roster.members.append(entry)
            shown.append(one)
        }
        // A process that has published a name was a member; one without a name is still to become one. A
        // removed member may be needed until the remaining ones have chosen something.
        if member.replica.isConfigurationSettled {
            roster.removed = published.filter { !$0.name.isEmpty }.map { ProcessID($0.id) }
                .filter { !configuration.isMember($0) }
        }
        outputs.append(.publish(shown, roster))
        let linked = links(roster.members, configuration, published, at: now)
        outputs.append(.link(linked, isFormed: formation != nil))
    }

    private mutating func links(
        _ members: [Roster.Entry], _ configuration: Configuration, _ published: [ServiceMember],
        at now: Instant
    ) -> [Roster.Entry] {
        var known = members
        func add(_ others: [Roster.Entry]) {
            known += others.filter { other in !known.contains { $0.id == other.id } }
        }
        // The leader may have joined after the last configuration that this process knows.
        if reportedRoster.epoch > configuration.epoch { add(reportedRoster.members) }
        if !configuration.isMember(process) { add(settings.firstMembers) }
        // An initial member that rejoins with an empty disk starts from the first configuration, whose other members may all
        // have been replaced. It needs the members that it was told of until it has applied their addition.
        if !founding.settings.isNew {
            add(settings.firstMembers.filter { first in !published.contains { $0.id == first.id.rawValue } })
        }
        // A leader that removes itself still completes the change and hands over, and other leavers are told
        // that they are members no more.
        leavers.removeAll { $0.until < now }
        leavers += membersBefore.filter { !configuration.isMember($0.id) }.map {
            Leaver(entry: $0, until: now + settings.electionTimeout * 10)
        }
        membersBefore = members
        add(leavers.map(\.entry))
        return known
    }

    /// A process that knows no leader may have missed that all its peers have gone, or that it was removed.
    /// After two election timeouts it asks a peer once a second.
    mutating func lookForOthers(_ member: borrowing MemberCore, at now: Instant, _ outputs: inout [Output]) {
        if leavers.contains(where: { $0.until < now }) { follow(member, at: now, &outputs) }
        guard formation != nil, member.glance.leader == nil else {
            leaderlessSince = nil
            return
        }
        let since = leaderlessSince ?? now
        leaderlessSince = since
        guard since + settings.electionTimeout * 2 < now, askedForRosterAt + .seconds(1) < now else { return }
        askedForRosterAt = now
        outputs.append(.askForRoster)
    }

    mutating func onRoster(
        _ roster: Roster, _ member: borrowing MemberCore, at now: Instant, _ outputs: inout [Output]
    ) {
        let epoch = member.replica.configuration.epoch
        guard roster.clusterID == settings.clusterID, roster.formation == formation?.nonce,
            roster.epoch >= epoch
        else { return }
        // This process may know the configuration without it, but not that this configuration works.
        if roster.removed.contains(process) { return outputs.append(.endAsRemoved) }
        guard roster.epoch > max(reportedRoster.epoch, epoch) else { return }
        reportedRoster = roster
        follow(member, at: now, &outputs)
    }
}
