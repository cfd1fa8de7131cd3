import Automata
import Member

/// Decides whether a server may serve clients, and when it must stop. `start` decides what to do with the data directory,
/// and `Discovery` finds the cluster of an empty one.
///
/// Servers exchange a `ServerStatus` with the members that they cannot reach, with former members, and with the addresses in
/// `--join`. When the other server is of another cluster, these rules apply. None of them compares the time of day.
///
/// 1. A server without a quorum never stops a cluster that has one. It steps aside: it serves no clients, but goes on
///    voting, so its cluster can regain a quorum. Both sides report the conflict.
/// 2. A declared successor that has a quorum stops its predecessor at the first contact, in either direction. A starting
///    server asks its members before it serves, and does not serve beside a successor, even one without a quorum.
/// 3. Only `synod admin recover` and a forced promotion declare a successor. A restore, a copy or `--force-new-cluster`
///    never stops the cluster that it came from.
/// 4. If both clusters have a quorum and neither is a successor, both report a split. One of them stops only if it is
///    evidently an accident (`ServerStatus.isAccident(beside:)`).
/// 5. A server that stops keeps its data, and tells the other members of its cluster.
package struct Lifecycle: Hashable, Sendable {
    package struct Settings: Hashable, Sendable {
        let electionTimeout: TimeSpan
        /// Whether the data directory belonged to a formed cluster before this start. A new member has just been in
        /// contact with its cluster, and need not ask. It still listens for a standby.
        let isRestart: Bool

        package init(electionTimeout: TimeSpan, isRestart: Bool) {
            (self.electionTimeout, self.isRestart) = (electionTimeout, isRestart)
        }
    }

    package enum Input: Hashable, Sendable {
        /// This server's own status, once its cluster is formed. The host repeats it at least once a second.
        case observed(ServerStatus, leaderHeard: Instant?, isLeader: Bool)
        /// - Parameter isAuthentic: whether it came from an address that this server knows, or with a member's credentials.
        case heard(ServerStatus, address: String, isAuthentic: Bool)
        /// A question to that member has been answered, or has failed.
        case asked(ProcessID)
        /// The cluster's standby has proved that it was promoted.
        case standbyPromoted(address: String)
        /// The host reports it only while the admin port is open, where a standby would call.
        case progressed(StartProgress)
    }

    /// A server of another cluster that is related to this one.
    private struct Rival: Hashable {
        var status: ServerStatus
        var address: String
        let firstHeard: Instant
        var lastHeard: Instant
    }

    /// A rival that is silent for this long is forgotten.
    package static let memory: TimeSpan = .seconds(10)
    /// A standby's address is unknown, so a starting server listens for it. A promoted one calls at least twice in this time.
    package static let standbyListeningTime: TimeSpan = .seconds(3)
    /// After this time a server without a leader serves what it can, so that an operator can ask what it lacks.
    package static let leaderPatience: TimeSpan = .seconds(5)
    private static let rivalLimit: Int = 16

    private let settings: Settings
    private let startedAt: Instant
    private var own: ServerStatus?
    private var leaderHeard: Instant?
    private var isLeader: Bool = false
    /// When the server last had a quorum, or else when it started.
    private var quorumSeenAt: Instant
    private var askedMembers: [ProcessID] = []
    /// Whether no member can still tell the server that its cluster has been replaced.
    private var hasAsked: Bool
    /// Whether a promoted standby has had the time to call, or there is none.
    private var hasListened: Bool = false
    private var listeningEnd: Instant?
    private var progress = StartProgress(mayHaveStandby: true)
    private var rivals: [Rival] = []

    /// It never falls once it has reached `.serving`.
    package private(set) var readiness: Readiness = .asking
    /// It never changes once it is set.
    package private(set) var exit: ExitReason?

    package init(_ settings: Settings, at now: Instant) {
        (self.settings, startedAt, quorumSeenAt, hasAsked) = (settings, now, now, !settings.isRestart)
    }

    package mutating func step(_ input: Input, at now: Instant) {
        guard exit == nil else { return }
        rivals.removeAll { $0.lastHeard + Self.memory < now }
        switch input {
        case .observed(let status, let heard, let leads):
            (own, leaderHeard, isLeader) = (status, heard, leads)
            if status.hasQuorum { quorumSeenAt = now }
        case .heard(let status, let address, let isAuthentic):
            onStatus(status, from: address, isAuthentic: isAuthentic, at: now)
        case .asked(let member): if !hasAsked, !askedMembers.contains(member) { askedMembers.append(member) }
        case .standbyPromoted(let address):
            exit = .replaced(Replacement(.promotion, evidence: "it has called from \(address)"))
        case .progressed(let latest):
            progress = latest
            if latest.mayHaveStandby { listeningEnd = listeningEnd ?? now + Self.standbyListeningTime }
        }
        exit = exit ?? requiredExit(at: now)
        hasAsked = hasAsked || own != nil && unaskedMembers.isEmpty
        hasListened = hasListened || !progress.mayHaveStandby || listeningEnd.map { $0 <= now } == true
        readiness = nextReadiness(at: now)
    }

    // MARK: Outputs

    /// What to tell other servers. Nil until the cluster is formed.
    package var status: ServerStatus? {
        guard var status: ServerStatus = own else { return nil }
        status.servesClients = readiness >= .serving
        // A process that was suspended believes in its leader for a moment. Only a leader that is still heard long after
        // the first contact shows that the quorum is alive. A member that has not caught up may list former members.
        let isCurrent: Bool = status.hasQuorum && readiness == .ready
        status.confirmedAgainst = rivals.filter { (rival: Rival) in
            isCurrent && rival.firstHeard + settings.electionTimeout * 2 < leaderHeard ?? .zero
        }.map(\.status.cluster.formation)
        if case .replaced(let replacement) = exit { status.replacement = replacement }
        return status
    }

    /// The members that a starting server has yet to ask.
    package var unaskedMembers: [ProcessID] {
        guard !hasAsked, let own else { return [] }
        return own.members.map(\.id).filter { $0 != own.server.id && !askedMembers.contains($0) }
    }

    package var conflicts: [Conflict] {
        guard let own else { return [] }
        return rivals.map { Conflict(of: own, with: $0.status, at: $0.address) }
    }

    // MARK: Rules

    private mutating func onStatus(
        _ heard: ServerStatus, from address: String, isAuthentic: Bool, at now: Instant
    ) {
        guard let own else { return }
        guard !heard.cluster.hasSameHistory(as: own.cluster) else {
            guard isAuthentic else { return }
            // A member that has missed the detachment of a standby stops for its promotion, but must not stop the others.
            let isOutdated: Bool = heard.replacement?.kind == .promotion && heard.standby != own.standby
            if !isOutdated { exit = heard.replacement.map(ExitReason.replaced) }
            // That member has asked and listened already, and keeps doing so.
            if heard.servesClients, heard.hasQuorum { (hasAsked, hasListened) = (true, true) }
            return
        }
        var status: ServerStatus = heard
        if !isAuthentic { (status.cluster.predecessors, status.confirmedAgainst) = ([], []) }
        guard status.replacement == nil, status.isRelated(to: own) else { return }
        let known: Int? = rivals.firstIndex {
            $0.status.server.id == status.server.id && $0.status.cluster.hasSameHistory(as: status.cluster)
        }
        if let known {
            // An authentic declaration stays valid when the same server is later heard by another way.
            if !isAuthentic { status.cluster = rivals[known].status.cluster }
            (rivals[known].status, rivals[known].address, rivals[known].lastHeard) = (status, address, now)
        } else {
            // The latest rival is always judged, so that a crowd of others cannot hide a successor.
            if rivals.count == Self.rivalLimit { rivals.removeLast() }
            rivals.append(Rival(status: status, address: address, firstHeard: now, lastHeard: now))
        }
    }

    private func requiredExit(at now: Instant) -> ExitReason? {
        guard let own else { return nil }
        for rival: Rival in rivals where rival.status.hasQuorum {
            let evidence: String = "its member \(rival.status.label) is running at \(rival.address)"
            if rival.status.cluster.succeeds(own.cluster) {
                return .replaced(Replacement(.recovery, evidence: evidence))
            }
            // A follower's member list may be out of date.
            if isLeader, rival.status.confirmedAgainst.contains(own.cluster.formation),
                own.isAccident(beside: rival.status)
            {
                return .replaced(Replacement(.accident, evidence: evidence))
            }
        }
        // An election is no reason to drop the clients.
        let isQuorumLost: Bool = quorumSeenAt + settings.electionTimeout * 5 < now
        return readiness >= .serving && isQuorumLost && isOutnumbered ? .steppingAside : nil
    }

    private var isOutnumbered: Bool { own?.hasQuorum == false && rivals.contains(where: \.status.hasQuorum) }

    private func nextReadiness(at now: Instant) -> Readiness {
        if exit != nil { return readiness }
        let isReady: Bool = progress.isPublished && progress.canVote
        if readiness >= .serving { return isReady ? .ready : readiness }
        let hasSuccessor: Bool =
            own.map { own in rivals.contains { $0.status.cluster.succeeds(own.cluster) } } ?? false
        if isOutnumbered || hasSuccessor { return .aside }
        guard hasAsked else { return .asking }
        guard progress.isMeasured else { return .measuring }
        guard hasListened else { return .listening }
        return progress.isPublished || startedAt + Self.leaderPatience <= now ? .serving : .waitingForLeader
    }
}
