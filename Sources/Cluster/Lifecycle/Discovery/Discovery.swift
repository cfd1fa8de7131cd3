import Automata
import Member

/// Finds the cluster of a server whose data directory is empty.
///
///     initial members ─► askingMembers ─► join, or wait to be added
///                              │ no cluster is running
///     --join, or alone ──► listening ───► join, or bootstrap
///
/// While it listens, the server answers other empty servers (`BootstrapAgreement`), and a cluster that has it as a member
/// can contact it (`BootstrapGuard`). Nothing is written, so a crash only makes the search start again.
package struct Discovery: Sendable {
    /// How the settings name the cluster.
    package enum Source: Hashable, Sendable {
        /// etcd's flags, which say whether the cluster exists.
        case initialCluster
        /// A file that is the same before and after the bootstrap. A server that is no member waits to be added.
        case memberFile
        /// Consul's `retry_join`. A server that is no member asks to be added. `expected` is set if the list is longer than
        /// `bootstrap_expect`, so that some of its entries may be client agents.
        case retryJoin(expected: Int?)
        /// `--join` or `--bootstrap-expect`.
        case addresses
    }

    package struct Settings: Sendable {
        let source: Source
        let own: BootstrapAgreement.Report
        /// The IDs that a bootstrap would give this server.
        let recipient: ClusterContact.Recipient
        /// With this server, in ascending order of their IDs.
        let initialMembers: [Roster.Entry]
        /// False if the operator has said that the cluster exists.
        let mayBootstrap: Bool
        /// Zero if no member could connect to this server.
        let listeningTime: TimeSpan

        package init(
            source: Source, own: BootstrapAgreement.Report, recipient: ClusterContact.Recipient,
            initialMembers: [Roster.Entry], mayBootstrap: Bool, listeningTime: TimeSpan
        ) {
            (self.source, self.own, self.recipient) = (source, own, recipient)
            (self.initialMembers, self.mayBootstrap) = (initialMembers, mayBootstrap)
            self.listeningTime = listeningTime
        }
    }

    /// The IDs that a running cluster has given to a server. A removed member's ID is never given again.
    package struct Place: Hashable, Sendable {
        package let clusterID: UInt64
        package let own: ProcessID
        package let members: [Roster.Entry]
    }

    package enum Phase: Hashable, Sendable {
        /// The host asks the other initial members for their rosters.
        case askingMembers
        /// The host listens on the peer port, and sends join requests to `addresses`.
        case listening
        case done(Outcome)
    }

    package enum Outcome: Hashable, Sendable {
        case join(Place)
        case bootstrap([JoinCandidate])
        /// The server goes on with the initial members of its settings, and `Founding` waits for all of them.
        case proceed
        /// The search starts again with the initial members' addresses as a `--join` list.
        case searchByAddress(expected: Int)
        case refused(by: String, reason: String)
        case twoClusters(UInt64, UInt64, address: String)
        /// The cluster is said to exist, but the settings name no member of it.
        case noOtherMember
    }

    /// The answer to a join request.
    package enum Answer: Hashable, Sendable {
        case empty(BootstrapAgreement.Report)
        case committed([JoinCandidate])
        case running(clusterID: UInt64, leaderURLs: [String])
        case admitted(Roster)
        case refused(String)
    }

    /// What the server is waiting for.
    package enum Delay: Hashable, Sendable {
        case noMemberResponds
        case notAdded
        /// A cluster expects this server, and has not said where to join.
        case formerCluster(UInt64, address: String)
        case bootstrap(BootstrapAgreement.Obstacle)
    }

    private let settings: Settings
    private var agreement: BootstrapAgreement
    private var bootstrapGuard: BootstrapGuard
    private var contactAddress: String = ""
    /// The cluster that has this server as a member, once that has prevented a bootstrap.
    private var formerClusterID: UInt64?

    package private(set) var phase: Phase = .askingMembers
    package private(set) var delay: Delay?
    /// It becomes false once a running cluster is known.
    package private(set) var mayBootstrap: Bool
    /// Of the running cluster; 0 until one has answered a join request.
    package private(set) var clusterID: UInt64 = 0

    package init(_ settings: Settings, listed: [String], at now: Instant) {
        (self.settings, mayBootstrap) = (settings, settings.mayBootstrap)
        agreement = BootstrapAgreement(own: settings.own, listed: listed, at: now)
        let others: [ProcessID] = settings.initialMembers.filter { !$0.isLearner }.map(\.id)
            .filter { $0 != settings.recipient.memberID }
        bootstrapGuard = BootstrapGuard(
            own: settings.recipient, initialMembers: others, listeningTime: settings.listeningTime)
        if settings.source == .addresses {
            phase = .listening
        } else if settings.initialMembers.count == 1 {
            phase = mayBootstrap ? phaseBeforeBootstrap : .done(.noOtherMember)
        }
    }

    // MARK: Asking the initial members

    /// Takes the answers of one round of questions.
    package mutating func onRosters(_ answers: [Roster]) {
        guard phase == .askingMembers else { return }
        let rosters: [Roster] = answers.filter { $0.epoch > 0 }.sorted { $0.epoch < $1.epoch }
        if mayBootstrap, settings.source == .initialCluster, !needsNewID(rosters) {
            phase = phaseBeforeBootstrap
            return
        }
        guard let latest: Roster = rosters.last else { return onNoCluster() }
        mayBootstrap = false
        if let member: Roster.Entry = latest.member(at: settings.own.candidate.peerURLs) {
            phase = .done(.join(Place(clusterID: latest.clusterID, own: member.id, members: latest.members)))
        } else if case .retryJoin = settings.source {
            phase = .done(.searchByAddress(expected: 0))
        } else {
            delay = .notAdded
        }
    }

    private mutating func onNoCluster() {
        if !mayBootstrap {
            delay = .noMemberResponds
        } else if case .retryJoin(let expected?) = settings.source {
            phase = .done(.searchByAddress(expected: expected))
        } else {
            phase = phaseBeforeBootstrap
        }
    }

    /// Whether the IDs from the settings are out of date: the cluster has removed this initial member, or was restored from
    /// a backup, which gave it another ID.
    private func needsNewID(_ rosters: [Roster]) -> Bool {
        func hasServer(_ roster: Roster) -> Bool {
            roster.members.contains { $0.id == settings.recipient.memberID }
        }
        if let latest: Roster = rosters.last(where: { $0.clusterID == settings.recipient.clusterID }) {
            return !hasServer(latest)
        }
        // A member ID is derived from the peer URLs and the token, so only a cluster that has this server uses it.
        return rosters.contains(where: hasServer)
    }

    /// `Founding` lets only the voter with the lowest ID form a cluster, so the others need not listen.
    private var phaseBeforeBootstrap: Phase {
        let isFounder: Bool =
            settings.initialMembers.first { !$0.isLearner }?.id == settings.recipient.memberID
        return isFounder && settings.listeningTime > .zero ? .listening : .done(.proceed)
    }

    // MARK: Listening

    /// Call it several times a second. Returns the addresses to send a join request to.
    ///
    /// - Parameter listed: the entries of `--join`, with DNS names resolved.
    package mutating func round(listed: [String], clientAgents: [String], at now: Instant) -> [String] {
        guard phase == .listening else { return [] }
        let permission: BootstrapGuard.Decision = bootstrapGuard.decide(at: now)
        if settings.source != .addresses {
            if permission == .proceed { phase = .done(.proceed) }
            guard case .rejoin(let contact) = permission else { return [] }
            formerClusterID = contact.clusterID
        }
        agreement.list(listed)
        agreement.list(clientAgents: clientAgents)
        agreement.expire(at: now)
        switch (agreement.decision(at: now), permission) {
        case (.commit(let members), .proceed):
            phase = .done(.bootstrap(members))
            return []
        // A contact counts only now, so that it cannot lead away from a cluster that the operator has listed.
        case (.commit, .rejoin(let contact)): (formerClusterID, delay) = (contact.clusterID, nil)
        case (.commit, .listen): delay = nil
        case (.wait(let obstacle), _): delay = .bootstrap(obstacle)
        }
        if let formerClusterID, clusterID == 0 {
            delay = .formerCluster(formerClusterID, address: contactAddress)
        }
        return agreement.addresses
    }

    /// What this server says about itself in a join request.
    package func report(at now: Instant) -> BootstrapAgreement.Report { agreement.report(at: now) }

    package mutating func onContact(_ contact: ClusterContact, from address: String) {
        if bootstrapGuard.receive(contact) { contactAddress = address }
    }

    /// Returns the answer to another server's join request, or nil if it gets none.
    package mutating func onRequest(from other: JoinCandidate, at now: Instant) -> BootstrapAgreement.Report?
    {
        // A server with initial members of its own takes no part in the bootstrap of others.
        guard phase == .listening, settings.source == .addresses || formerClusterID != nil else { return nil }
        agreement.learn(other.peerURLs, at: now)
        return agreement.report(at: now)
    }

    /// No server listens at the address.
    package mutating func onFailure(at address: String) { agreement.onFailure(at: address) }

    package mutating func onAnswer(_ answer: Answer, from address: String, askedAt: Instant) {
        guard phase == .listening else { return }
        switch answer {
        case .empty(let report): agreement.receive(.empty(report), from: address, askedAt: askedAt)
        case .committed(let members): agreement.receive(.committed(members), from: address, askedAt: askedAt)
        case .running(let id, let leaderURLs):
            guard id == clusterID || id == formerClusterID || isChosen(address) else { return }
            guard clusterID == 0 || clusterID == id else {
                phase = .done(.twoClusters(clusterID, id, address: address))
                return
            }
            clusterID = id
            agreement.receive(.running, from: address, askedAt: askedAt)
            agreement.learn(leaderURLs, at: askedAt)
        case .admitted(let roster):
            guard roster.clusterID == clusterID,
                let member: Roster.Entry = roster.member(at: settings.own.candidate.peerURLs)
            else { return }
            phase = .done(.join(Place(clusterID: clusterID, own: member.id, members: roster.members)))
        case .refused(let reason):
            if clusterID != 0 || isChosen(address) { phase = .done(.refused(by: address, reason: reason)) }
        }
    }

    /// Whether the operator has chosen the cluster at this address. A server that lists no other has to rely on the members
    /// that contact it.
    private func isChosen(_ address: String) -> Bool {
        agreement.isListed(address) || agreement.listsOnlyItself
    }
}
