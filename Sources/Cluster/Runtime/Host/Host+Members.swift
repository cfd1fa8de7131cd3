import Automata
import Coordination
import Member
import Paxos
import Replica

// Who the members are: to whom there are links, what clients and processes that join are told, and what a process does that
// has missed how they changed.
extension Host {
    /// Links and what clients are told follow the configuration; addresses are those that members have
    /// published, or else those of the first start.
    func onMembersChanged() {
        let configuration = member.replica.configuration
        var reachable: [Identity.Member] = []
        members = (configuration.voters + configuration.learners).sorted().map { id in
            let initial = identity.members.first { $0.id == id } ?? hearsay.members.first { $0.id == id }
            let known = member.applier.members.first { $0.id == id.rawValue }
            let (name, peerURLs) = (
                known?.name ?? initial?.name ?? "", known?.peerURLs ?? initial?.peerURLs ?? []
            )
            let isLearner = configuration.isLearner(id)
            reachable.append(.init(id: id, name: name, peerURLs: peerURLs, isLearner: isLearner))
            var shown = ServiceMember(
                id: id.rawValue, name: name, peerURLs: peerURLs,
                clientURLs: known?.clientURLs ?? [], isLearner: isLearner)
            shown.awaitsVote = isLearner && known?.awaitsVote == true
            return shown
        }
        let isLearner = configuration.isLearner(identity.memberID)
        board.update { [members] in
            $0.members = members
            $0.isLearner = isLearner
            $0.epoch = configuration.epoch
        }
        network.roster = roster(reachable, configuration)
        // Those that lead and feed this process may have come after what it knows.
        var known = reachable
        func add(_ others: [Identity.Member]) {
            known += others.filter { other in !known.contains { $0.id == other.id } }
        }
        if hearsay.epoch > configuration.epoch { add(hearsay.members) }
        if !configuration.isMember(identity.memberID) { add(identity.members) }
        noteLeavers(configuration)
        membersBefore = reachable
        add(leavers.map(\.member))
        report.names.use(known)
        if ownFormation.known != nil { network.use(members: known) }
    }

    /// Who has just left is still spoken to. A leader that removes itself completes the change and hands over, and others
    /// are told that they are members no more.
    private func noteLeavers(_ configuration: Configuration) {
        leavers.removeAll { $0.until < now }
        let until = now + TimeSpan(nanoseconds: 10 * options.electionTimeout.nanoseconds)
        leavers += membersBefore.filter { !configuration.isMember($0.id) }.map { ($0, until) }
    }

    private func roster(_ members: [Identity.Member], _ configuration: Configuration) -> Roster {
        var roster = Roster()
        roster.clusterID = identity.clusterID
        roster.formation = ownFormation.known?.nonce ?? 0
        roster.epoch = configuration.epoch
        roster.members = members
        // Who has published itself was a member; somebody of no name is to become one. Until those that are left have chosen
        // something, it may be needed.
        if member.replica.isConfigurationSettled {
            roster.removed = member.applier.members.filter { !$0.name.isEmpty }.map { ProcessID($0.id) }
                .filter { !configuration.isMember($0) }
        }
        return roster
    }

    // MARK: what was missed

    /// Scripts of container images look for its first words.
    static let removal =
        "the member has been permanently removed from the cluster; to take part again it is started with an empty data directory and "
        + "taken in as a new one"

    /// Clients that have asked for the change hear of it before the process stops.
    func leaveIfRemoved() {
        if let removedAt, removedAt + .milliseconds(200) < now { onFailure(Self.removal) }
    }

    /// Who hears of no leader may have missed that all those whom it knows have gone, or that it is no member any more:
    /// once a second it asks one of them.
    func lookForOthers() {
        if leavers.contains(where: { $0.until < now }) { onMembersChanged() }
        guard ownFormation.known != nil, member.glance.leader == nil else {
            leaderlessSince = nil
            return
        }
        let since = leaderlessSince ?? now
        leaderlessSince = since
        guard since + options.electionTimeout + options.electionTimeout < now,
            askedForMembersAt + .seconds(1) < now
        else { return }
        askedForMembersAt = now
        network.askForRoster()
    }

    func onRoster(_ roster: Roster) {
        guard let formation = ownFormation.known, roster.clusterID == identity.clusterID,
            roster.formation == formation.nonce, roster.epoch >= member.replica.configuration.epoch
        else { return }
        // It may know the configuration without it, and not that this one works.
        if roster.removed.contains(identity.memberID) { return onFailure(Self.removal) }
        guard roster.epoch > max(hearsay.epoch, member.replica.configuration.epoch) else { return }
        hearsay = roster
        onMembersChanged()
    }
}
