import CommandSupport
import Coordination
import Runtime
import ServerConfiguration
import WriteAheadLog

extension ServerProcess {
    /// A longer list of members takes nobody in. Who has grown an ensemble of ZooKeeper's by its files expects that it does.
    func noteStrangers(among members: [ServiceMember]) {
        let strangers = settings.server.initialCluster.filter { listed in
            // A server that has just joined may not have received its own entry yet.
            listed.name != settings.server.name
                && !members.contains {
                    $0.name == listed.name || $0.peerURLs.contains(where: listed.peerURLs.contains)
                }
        }
        guard settings.joinsWhatRuns, settings.membership == nil, !strangers.isEmpty else { return }
        log(
            .warning,
            "the configuration lists \(strangers.map(\.name).joined(separator: ", "), as: "strangers"), which the "
                + "cluster does not have as members. Listing a server does not add it; \(personality.wayIn)")
    }

    /// Whether `retry_join` has more entries than `bootstrap_expect` asks for, so that not all of them need be servers.
    var listMayNameClientAgents: Bool {
        settings.membership?.bootstrapSize ?? .max < settings.server.initialCluster.count
    }

    /// Applies Consul's `leave_on_terminate` and `skip_leave_on_interrupt`.
    func leaveIfConfigured(after signal: Int32?) {
        guard let membership = settings.membership, membership.leaveSignals.contains(signal ?? 0) else {
            return
        }
        do { try membership.leave() } catch {
            log(.warning, "cannot leave the cluster, so this server stays a member: \(error, as: "error")")
        }
    }

    /// A process with an empty directory that is to join a cluster waits until somebody has taken it in. Where the operator
    /// has not said whether there is one, the others are asked.
    ///
    /// - Returns: a signal that came meanwhile.
    func waitForPlace(_ options: inout ServerOptions, _ signals: Signals) throws -> Int32? {
        guard options.join == nil, options.initialCluster.count > 1,
            !DataDirectory.isClaimed(options.dataDirectory)
        else { return try searchForCluster(&options, signals) }
        if options.clusterState == .new, !settings.joinsWhatRuns {
            guard try Joining.isRequired(options) else { return try searchForCluster(&options, signals) }
            options.clusterState = .existing
        }
        var told: Joining.Finding?
        var toldReasons: Set<String> = []
        while true {
            let finding = try Joining.look(options) { reason in
                if options.clusterState == .existing, toldReasons.insert(reason).inserted {
                    log(.warning, LogLine(reason))
                }
            }
            switch finding {
            case .place(let place):
                options.clusterState = .existing
                options.place = place
                return nil
            case .nobody where options.clusterState == .new && listMayNameClientAgents:
                options.join = JoinOptions(
                    urls: options.initialCluster.flatMap(\.peerURLs),
                    expected: settings.membership?.bootstrapSize ?? 0)
                options.initialCluster.removeAll { $0.name != options.name }
                return try searchForCluster(&options, signals)
            case .nobody:
                // They have yet to form their cluster, this process among them.
                if options.clusterState == .new { return try searchForCluster(&options, signals) }
                if told != finding {
                    log(
                        .warning,
                        "cannot join the existing cluster: no member responds; retrying until one does")
                }
            case .unknownThere where settings.membership != nil:
                options.join = JoinOptions(urls: options.initialCluster.flatMap(\.peerURLs), expected: 0)
                options.initialCluster.removeAll { $0.name != options.name }
                return try waitForPlace(&options, signals)
            case .unknownThere:
                options.clusterState = .existing
                if told != finding {
                    log(
                        .info,
                        "the cluster is running and has no member at "
                            + "\(options.advertisePeerURLs.joined(separator: ","), as: "peer-urls"), so this server "
                            + "is waiting to be added; \(personality.wayIn)"
                    )
                }
            }
            told = finding
            if let signal = signals.wait(milliseconds: 300) { return signal }
        }
    }

    /// - Returns: a signal that came meanwhile.
    private func searchForCluster(_ options: inout ServerOptions, _ signals: Signals) throws -> Int32? {
        options.clientAgentURLs = { [membership = settings.membership] in membership?.clientAgentURLs ?? [] }
        var signal: Int32?
        let isFound: Bool = try ClusterSearch.complete(&options) { milliseconds in
            signal = signals.wait(milliseconds: milliseconds)
            return signal == nil
        }
        return isFound ? nil : signal
    }
}
