import Lifecycle

/// The rules at the top of `Lifecycle`, as the properties of its model.
enum LifecycleRule: String, CaseIterable, Sendable {
    case onlyQuorumsStop = "a server without a quorum stops no other cluster"
    case staleServerStepsAside = "a server without a quorum does not serve beside a cluster that has one"
    case staleServerIsNamed = "both sides report a server without a quorum"
    case successorStopsPredecessor = "a successor with a quorum stops its predecessor at the first contact"
    case starterAsksFirst = "a starting server asks its members, and does not serve beside a successor"
    case copySparesSource = "a restored or forced copy never stops its source"
    case splitIsReported = "two clusters with quorums both report a split"
    case splitStopsNeither = "a cluster stops only for a successor, or as an evident accident"
    case accidentStops = "an evident accident stops, whatever the clocks said"
    case stoppedServerStaysDown = "a replaced server refuses to start, and leaves its data alone"
    case stoppedServerTellsMembers = "a replaced server stops the members that it reaches"
}

// The judgments use what has really happened, which no flaw alters.
extension LifecycleWorld {
    /// What has happened to one process.
    struct History: Hashable, Sendable {
        /// The last period in which it had a quorum, or else the one of its start.
        var quorumPeriod: Int
        /// The members that it has not tried to reach since it restarted.
        var unasked: Indices
        /// The other clusters that it has heard from, and those that had a quorum then.
        var heard: Indices = []
        var heardWithQuorum: Indices = []
        /// The servers of other clusters that it has heard in this period and in the previous one, by `key`.
        var recent: Indices = []
        var previous: Indices = []
        /// Whether a member has told it that their cluster was replaced.
        var wasTold: Bool = false

        static func key(_ server: Int, in cluster: Int) -> Int { cluster * all.count + server }

        mutating func beginPeriod() { (previous, recent) = (recent, []) }

        mutating func note(_ sender: Process, at server: Int, isOwnCluster: Bool) {
            unasked.remove(.only(server))
            guard !isOwnCluster else {
                // A member that serves has asked already.
                if sender.core.readiness >= .serving, sender.hasQuorum { unasked = [] }
                wasTold = wasTold || sender.isReplaced
                return
            }
            guard !sender.isReplaced else { return }
            heard.insert(.only(sender.cluster))
            if sender.hasQuorum { heardWithQuorum.insert(.only(sender.cluster)) }
            recent.insert(.only(Self.key(server, in: sender.cluster)))
        }
    }

    private mutating func require(_ rule: LifecycleRule, _ isKept: Bool) {
        if !isKept { brokenRules.append(rule) }
    }

    private func isAccident(_ own: Int, beside other: Int) -> Bool {
        clusters[own].origin == .bootstrap && clusters[other].origin != .copy
            && clusters[own].voters.isStrictSubset(of: clusters[other].voters)
    }

    mutating func judge(_ start: Lifecycle.Start, on disk: Disk) {
        guard disk.wasReplaced else { return }
        if case .refuse(.replaced) = start { return }
        brokenRules.append(.stoppedServerStaysDown)
    }

    mutating func judge(_ exit: ExitReason, of process: Process) {
        guard process.isReplaced else { return require(.onlyQuorumsStop, !process.hasQuorum) }
        guard !process.history.wasTold else { return }
        let heard: [Int] = clusters.indices.filter(process.history.heard.has)
        let causes: [Int] = heard.filter {
            clusters[$0].replaces.has(process.cluster) || isAccident(process.cluster, beside: $0)
        }
        if causes.isEmpty {
            let hasHeardCopy: Bool = heard.contains { clusters[$0].sources.has(process.cluster) }
            brokenRules.append(hasHeardCopy ? .copySparesSource : .splitStopsNeither)
        } else {
            require(.onlyQuorumsStop, causes.contains(where: process.history.heardWithQuorum.has))
        }
    }

    mutating func judgeFirstService(of server: Int) {
        guard let own: Process = servers[server].process else { return }
        let hasMissedSuccessor: Bool = Self.all.contains { (member: Int) in
            guard own.history.unasked.has(member), canTalk(server, member),
                let other: Process = servers[member].process
            else { return false }
            return clusters[other.cluster].replaces.has(own.cluster)
        }
        require(.starterAsksFirst, !hasMissedSuccessor)
    }

    /// Judges one side of an exchange, before any exit is carried out.
    mutating func judgeContact(of server: Int, with partner: Int, before: LifecycleWorld) {
        guard let own: Process = servers[server].process, let other: Process = servers[partner].process,
            own.cluster != other.cluster, !other.isReplaced
        else { return }
        let wasServing: Bool = before.servers[server].process?.isServing == true
        if clusters[other.cluster].replaces.has(own.cluster) {
            require(.successorStopsPredecessor, own.isReplaced || !other.hasQuorum)
            require(.starterAsksFirst, wasServing || !own.isServing)
        }
        if other.hasQuorum, !own.hasQuorum {
            // It may have lost its quorum only for an election.
            let isPatient: Bool = wasServing && own.history.quorumPeriod == periods
            require(.staleServerStepsAside, isPatient || !own.isServing)
        }
        if own.isLeader, other.hasQuorum, isAccident(own.cluster, beside: other.cluster),
            before.servers[partner].process?.core.readiness == .ready,
            other.history.previous.has(History.key(server, in: own.cluster))
        {
            require(.accidentStops, own.isReplaced)
        }
        guard own.core.exit == nil else { return }
        let kind: Conflict.Kind = !other.hasQuorum ? .staleServer : own.hasQuorum ? .split : .outnumbered
        let identity: ClusterIdentity = clusters[other.cluster].identity
        let isReported: Bool = own.core.conflicts.contains {
            $0.kind == kind && $0.address == "\(partner)" && $0.cluster.hasSameHistory(as: identity)
        }
        require(kind == .split ? .splitIsReported : .staleServerIsNamed, isReported)
    }
}
