import Automata
import Lifecycle

/// Tells the operator what a `Discovery` is waiting for, without repeating a line more than twice a minute.
struct DiscoveryLog {
    private static let interval: TimeSpan = .seconds(30)

    private let report: Reporter
    private let own: BootstrapAgreement.Report
    private let wayIn: String
    private var logged: [String: Instant] = [:]
    private var latest: (text: String?, since: Instant) = (nil, .zero)

    init(_ options: ServerOptions, wayIn: String) {
        report = Reporter(from: options.logThreshold, log: options.log)
        (own, self.wayIn) = (options.joinReport(), wayIn)
    }

    mutating func warn(_ text: String) {
        let now: Instant = MonotonicClock.now()
        logged = logged.filter { now < $0.value + Self.interval }
        guard logged[text] == nil else { return }
        logged[text] = now
        report(.warning, LogLine(text))
    }

    func joins(_ place: Discovery.Place, through address: String) {
        report(
            .info,
            "joining cluster \(hex(place.clusterID), as: "cluster-id") through \(address, as: "remote-addr") as "
                + "member \(hex(place.own.rawValue), as: "local-member-id")")
    }

    /// Call it after each round. Most delays pass within a few rounds, so only those that last for a second are logged.
    mutating func note(_ discovery: Discovery) {
        if case .done(let outcome) = discovery.phase {
            guard case .bootstrap(let members) = outcome else { return }
            return report(.info, "bootstrapping a new cluster with \(Self.text(members), as: "members")")
        }
        let (text, now): (String?, Instant) = (discovery.delay.flatMap(self.text), MonotonicClock.now())
        let isNew: Bool = text != latest.text
        if isNew { latest = (text, now) }
        guard let text else { return }
        // This is the usual way to add a server to an ensemble.
        if discovery.delay == .notAdded {
            if isNew { report(.info, LogLine(text)) }
        } else if latest.since + .seconds(1) < now {
            warn(text)
        }
    }

    private func text(_ delay: Discovery.Delay) -> String? {
        switch delay {
        case .noMemberResponds:
            "cannot join the existing cluster: no member responds; retrying until one does"
        case .notAdded:
            "the cluster is running and has no member at \(own.candidate.peerURLs.joined(separator: ",")), so this "
                + "server is waiting to be added; \(wayIn)"
        case .formerCluster(let id, let address):
            """
            not bootstrapping: the data directory is empty, but a peer at \(address) expects this server in the running \
            cluster \(hex(id)). The server rejoins when a member tells it where to. If that does not happen, list the \
            members in --join, zoo.cfg or retry_join, or in --initial-cluster with --initial-cluster-state=existing. For \
            a separate cluster, set another --initial-cluster-token
            """
        case .bootstrap(let obstacle): text(obstacle)
        }
    }

    private func text(_ obstacle: BootstrapAgreement.Obstacle) -> String? {
        switch obstacle {
        case .clusterExists, .listening: nil
        case .unanswered where own.expected == 0, .notExpected:
            "no running cluster has answered; retrying until one does. To start a new one, use --bootstrap-expect"
        case .unanswered(let addresses):
            "bootstrap needs an answer from every listed address; waiting for \(addresses.joined(separator: ", "))"
        case .otherBootstrap(let address):
            "the server at \(address) is bootstrapping a cluster without this server; waiting to join it"
        case .differentToken(let other):
            "cannot bootstrap: \(other) has a different --initial-cluster-token or Consul datacenter"
        case .differentSize(let other, let expected):
            "cannot bootstrap: \(other) has --bootstrap-expect=\(expected), but this server has \(own.expected)"
        case .duplicate(let first, let second):
            "cannot bootstrap: \(first) and \(second) have the same name or peer URL"
        case .mixedSchemes(let secure, let plain):
            "cannot bootstrap: \(secure) uses TLS between members, so the peer URLs of \(plain) must use https"
        case .tooFew(let found):
            "bootstrap needs \(own.expected) servers; found \(found.count): \(Self.text(found)). Start the "
                + "others, and check that --join or Consul's retry_join names them"
        case .disagreement(let others):
            "bootstrap waits for \(Self.text(others)) to find the same servers; see their logs"
        }
    }

    private static func text(_ candidates: [JoinCandidate]) -> String {
        candidates.map(\.description).joined(separator: ", ")
    }
}
