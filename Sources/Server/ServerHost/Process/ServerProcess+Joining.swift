import CommandSupport
import Coordination
import Lifecycle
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

    /// Applies Consul's `leave_on_terminate` and `skip_leave_on_interrupt`.
    func leaveIfConfigured(after signal: Int32) {
        guard let membership = settings.membership, membership.leaveSignals.contains(signal) else {
            return
        }
        do { try membership.leave() } catch {
            log(.warning, "cannot leave the cluster, so this server stays a member: \(error, as: "error")")
        }
    }

    /// Completes the options of a server whose data directory is empty. Throws an `Interruption` if a signal comes.
    func findCluster(_ options: inout ServerOptions, _ parts: ProcessParts, _ doors: FrontDoors) throws {
        // A survivor that has set its data aside must not import another product's old files again.
        if try !Rejoining.prepare(&options, log) {
            for var frontend: any Frontend in settings.frontends {
                frontend.logEvents(to: { [log] (event: String) in log(.info, LogLine(event)) })
                try frontend.inherit(options, notice: warn)
            }
        }
        var context = ClusterSearch.Context()
        context.wayIn = personality.wayIn
        if settings.joinsWhatRuns { context.source = .memberFile }
        // If `retry_join` has more entries than `bootstrap_expect` asks for, not all of them need be servers.
        let expected: Int? = settings.membership?.bootstrapSize.flatMap {
            $0 < options.initialCluster.count ? $0 : nil
        }
        if let membership = settings.membership {
            context.source = .retryJoin(expected: expected)
            context.addresses = { (membership.addedURLs, membership.clientAgentURLs) }
        }
        if options.join != nil || expected != nil, !DataDirectory.isClaimed(options.dataDirectory) {
            try parts.wait { try await doors.openDuringClusterSearch() }
        }
        var interruption: Interruption?
        _ = try ClusterSearch.complete(&options, context) { (milliseconds: Int) in
            interruption = parts.interruption(withinMilliseconds: milliseconds)
            return interruption == nil
        }
        if let interruption { throw interruption }
    }
}
