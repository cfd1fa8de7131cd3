import Automata

/// Chooses the initial members of a cluster among empty servers that know only some addresses and a size.
///
/// Each server keeps asking every address that it knows for a `Report`, and proposes the servers that have answered.
/// It commits to that set when every server in it proposes the same, or when another server has already committed to
/// a set that includes it. The host makes the commitment durable by claiming the data directory, before it tells any
/// other server. `Founding` then forms the cluster only if all servers of the set have committed to that same set.
///
/// Safety: a set is proposed only if it includes every listed server, and a data directory commits once. Two clusters
/// from one list would both include each listed server, so each of them must have lost its disk in between. Waiting
/// for a majority of the list would not do, because wiped and new servers can be a majority.
///
/// A listed address is no server if a client agent runs there and the last request to it has failed. A stopped server that
/// shares its address with a running client agent is therefore not waited for.
///
/// Liveness: while no server restarts or stays silent for `memory`, each server's proposals only grow. Two committed
/// sets that share a server are then equal, so no server commits to a set that cannot form.
package struct BootstrapAgreement: Sendable {
    /// What an empty server says about itself.
    package struct Report: Hashable, Sendable {
        package var candidate: JoinCandidate
        /// A hash of the cluster token.
        package var token: UInt64
        /// The least number of initial members, or 0 if this server does not start a bootstrap.
        package var expected: Int
        /// Sorted. Empty while something forbids a bootstrap.
        package var proposal: [JoinCandidate] = []
        /// The addresses of the empty servers that have answered it.
        package var contacts: [String] = []
        /// The addresses at which client agents have told this server that they run.
        package var clientAgents: [String] = []

        package init(candidate: JoinCandidate, token: UInt64, expected: Int) {
            self.candidate = candidate
            self.token = token
            self.expected = expected
        }
    }

    package enum Answer: Hashable, Sendable {
        case empty(Report)
        /// The server has committed to these initial members, and their cluster has not formed yet.
        case committed([JoinCandidate])
        /// The server belongs to a cluster that has formed.
        case running
    }

    package enum Obstacle: Hashable, Sendable {
        case clusterExists
        case unanswered([String])
        case otherBootstrap(address: String)
        case differentToken(JoinCandidate)
        case differentSize(JoinCandidate, expected: Int)
        case duplicate(JoinCandidate, JoinCandidate)
        case mixedSchemes(secure: JoinCandidate, plain: JoinCandidate)
        /// The list names no other server, so a running cluster gets time to contact this one.
        case listening
        case notExpected
        case tooFew([JoinCandidate])
        case disagreement([JoinCandidate])
    }

    package enum Decision: Hashable, Sendable {
        case commit([JoinCandidate])
        case wait(Obstacle)
    }

    /// How long an answer, or an address that is not listed, is remembered.
    package static let memory: TimeSpan = .seconds(10)
    package static let listeningTime: TimeSpan = .seconds(2)
    private static let contactLimit: Int = 64
    private static let clientAgentLimit: Int = 256

    private let own: Report
    private let start: Instant
    private var listed: [String] = []
    private var contacts: [(address: String, at: Instant)] = []
    private var answers: [(address: String, answer: Answer, askedAt: Instant)] = []
    private var hasSeenCluster: Bool = false
    private var clientAgents: [String] = []
    /// The listed addresses whose last request has failed.
    private var failed: [String] = []

    package init(own: Report, listed: [String], at now: Instant) {
        self.own = own
        start = now
        list(listed)
    }

    // MARK: Inputs

    /// Replaces the listed addresses, which change with the DNS records.
    package mutating func list(_ addresses: [String]) {
        listed = addresses.filter { !own.candidate.peerURLs.contains($0) }
    }

    /// Adds addresses that another server has named.
    package mutating func learn(_ addresses: [String], at now: Instant) {
        for address in addresses where !own.candidate.peerURLs.contains(address) {
            contacts.removeAll { $0.address == address }
            if contacts.count < Self.contactLimit { contacts.append((address, now)) }
        }
    }

    /// Replaces the addresses of the client agents that are in contact with this server.
    package mutating func list(clientAgents addresses: [String]) {
        // Those that this server lists come first, in case there are more than a report may hold.
        clientAgents = Array(
            (addresses.filter(listed.contains) + addresses.filter { !listed.contains($0) }).prefix(
                Self.clientAgentLimit))
    }

    package mutating func onFailure(at address: String) {
        failed = listed.filter { $0 == address || failed.contains($0) }
    }

    package mutating func receive(_ answer: Answer, from address: String, askedAt: Instant) {
        failed.removeAll { $0 == address }
        if answer == .running { hasSeenCluster = true }
        guard !answers.contains(where: { $0.address == address && askedAt < $0.askedAt }) else { return }
        answers.removeAll { $0.address == address }
        answers.append((address, answer, askedAt))
        if case .empty(let report) = answer {
            learn(report.candidate.peerURLs + report.contacts, at: askedAt)
        }
    }

    /// Forgets what is too old. Call it before each round of requests.
    package mutating func expire(at now: Instant) {
        contacts.removeAll { $0.at + Self.memory < now }
        answers.removeAll { $0.askedAt + Self.memory < now }
    }

    // MARK: Outputs

    /// The addresses to ask.
    package var addresses: [String] { Set(listed + contacts.map(\.address)).sorted() }

    func isListed(_ address: String) -> Bool { listed.contains(address) }

    /// Whether every listed address is known to lead to this server.
    package var listsOnlyItself: Bool { listed.allSatisfy { candidate(at: $0) == own.candidate } }

    package func report(at now: Instant) -> Report {
        var report: Report = own
        report.clientAgents = clientAgents
        report.proposal = obstacle(at: now) == nil ? candidates : []
        report.contacts = candidates.filter { $0 != own.candidate }.flatMap(\.peerURLs)
        return report
    }

    package func decision(at now: Instant) -> Decision {
        for case (_, .committed(let members), _) in answers {
            if members.contains(own.candidate), !hasSeenCluster { return .commit(members) }
        }
        if let obstacle = obstacle(at: now) { return .wait(obstacle) }
        let members: [JoinCandidate] = candidates
        guard own.expected > 0 else { return .wait(.notExpected) }
        guard members.count >= own.expected else { return .wait(.tooFew(members)) }
        let dissenters: [JoinCandidate] = reports.filter { $0.proposal != members }.map(\.candidate)
        return dissenters.isEmpty ? .commit(members) : .wait(.disagreement(Set(dissenters).sorted()))
    }

    /// Of the other empty servers. One server may have answered at several addresses.
    private var reports: [Report] {
        answers.compactMap { entry in
            guard case .empty(let report) = entry.answer, report.candidate != own.candidate else {
                return nil
            }
            return report
        }
    }

    private var candidates: [JoinCandidate] { Set(reports.map(\.candidate) + [own.candidate]).sorted() }

    private func candidate(at address: String) -> JoinCandidate? {
        guard case .empty(let report)? = answers.first(where: { $0.address == address })?.answer else {
            return nil
        }
        return report.candidate
    }

    /// What forbids this server to propose a set.
    private func obstacle(at now: Instant) -> Obstacle? {
        if hasSeenCluster { return .clusterExists }
        for case (let address, .committed, _) in answers { return .otherBootstrap(address: address) }
        if let conflict = conflict() { return conflict }
        let agents: [String] = (clientAgents + reports.flatMap(\.clientAgents)).filter(failed.contains)
        var silent: [String] = listed.filter { candidate(at: $0) == nil && !agents.contains($0) }
        // A commitment is final, so a wrong advertised URL has to show before it.
        for other in candidates where other != own.candidate {
            if !other.peerURLs.contains(where: { candidate(at: $0) == other }) { silent += other.peerURLs }
        }
        if !silent.isEmpty { return .unanswered(Set(silent).sorted()) }
        return listsOnlyItself && now < start + Self.listeningTime ? .listening : nil
    }

    private func conflict() -> Obstacle? {
        for report in reports {
            if report.token != own.token { return .differentToken(report.candidate) }
            // A server that may bootstrap alone, as with Consul's `bootstrap`, is content with a set of any size.
            if report.expected > 1, own.expected > 1, report.expected != own.expected {
                return .differentSize(report.candidate, expected: report.expected)
            }
        }
        let all: [JoinCandidate] = candidates
        for (index, first) in all.enumerated() {
            if let second = all[(index + 1)...].first(where: first.conflicts) {
                return .duplicate(first, second)
            }
        }
        if let secure = all.first(where: \.requiresTLS), let plain = all.first(where: { !$0.requiresTLS }) {
            return .mixedSchemes(secure: secure, plain: plain)
        }
        return nil
    }
}
