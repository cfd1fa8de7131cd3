import Automata
import Lifecycle
import Member
import Replica

/// Three servers that run the real `Lifecycle`, and what is really true of their clusters.
///
/// Paxos is abstract: a server has a quorum while a majority of its cluster's voters is running and connected to it, and the
/// first of them leads. A server's member ID is the same in every cluster, and all servers have the same `--join` list.
struct LifecycleWorld: Hashable, Sendable {
    /// The time of day at which a cluster is formed.
    enum Clock: Hashable, Sendable {
        case right, behind, ahead, unset
    }

    enum Origin: Hashable, Sendable {
        case bootstrap
        /// A bootstrap by a release before 0.5, whose nonce is random.
        case earlyRelease
        /// A restore, a forced cluster, or a recovery of one of those.
        case copy
        /// Any other recovery.
        case recovery
    }

    struct Cluster: Hashable, Sendable {
        var identity: ClusterIdentity
        var voters: Indices
        var origin: Origin
        /// The clusters from which its data comes.
        var sources: Indices = []
        /// The clusters that an operator has declared it to replace.
        var replaces: Indices = []
    }

    struct Disk: Hashable, Sendable {
        let cluster: Int
        var mark: ReplacementMark?
        /// Whether a server has stopped on this disk because its cluster was replaced.
        var wasReplaced: Bool = false
    }

    struct Process: Hashable, Sendable {
        var core: Lifecycle
        let cluster: Int
        var hasQuorum: Bool = false
        var isLeader: Bool = false
        /// The period in which the core last got an observation.
        var observedIn: Int?
        var history: History
    }

    struct Server: Hashable, Sendable {
        var disk: Disk?
        /// The directory that the server had before its present one.
        var oldCopy: Disk?
        var process: Process?
    }

    /// A set of servers or of clusters. An unoptimized `Set` would take most of the search's time.
    struct Indices: OptionSet, Hashable, Sendable {
        let rawValue: Int

        static func only(_ index: Int) -> Indices { Indices(rawValue: 1 << index) }
        func has(_ index: Int) -> Bool { rawValue >> index & 1 == 1 }
        var count: Int { rawValue.nonzeroBitCount }
    }

    static let all: [Int] = [0, 1, 2]
    static let everyServer = Indices(rawValue: 0b111)
    /// Longer than every delay of the core except `Lifecycle.memory`, which two periods exceed.
    private static let period: TimeSpan = .seconds(6)
    private static let entries: [Roster.Entry] = all.map {
        Roster.Entry(id: ProcessID(UInt64($0 + 1)), name: "", peerURLs: [])
    }
    /// The cluster that runs at first. Cluster 0 is an earlier one, of which every server has an old copy.
    private static let production: Int = 1

    let flaw: LifecycleFlaw?
    private(set) var clusters: [Cluster] = []
    private(set) var servers: [Server]
    /// The server that a partition cuts off from the other two.
    var isolated: Int?
    private(set) var periods: Int = 0
    var brokenRules: [LifecycleRule] = []

    init(voters: Indices, origin: Origin, flaw: LifecycleFlaw?) {
        self.flaw = flaw
        servers = Self.all.map { _ in Server(disk: Disk(cluster: 0)) }
        _ = form(Self.everyServer, .bootstrap, .right)
        let cluster: Int = form(voters, origin, .right)
        for server: Int in Self.all {
            replaceDisk(of: server, by: voters.has(server) ? Disk(cluster: cluster) : nil)
            if voters.has(server) { run(server, isRestart: false) }
        }
        settle()
    }

    private var now: Instant { Instant.zero + Self.period * UInt64(periods + 1) }

    func canTalk(_ first: Int, _ second: Int) -> Bool {
        servers[first].process != nil && servers[second].process != nil
            && (first == second || isolated != first && isolated != second)
    }

    func awaitsAnswer(_ server: Int, from member: Int) -> Bool {
        servers[server].process?.core.unaskedMembers.contains(Self.entries[member].id) == true
    }

    // MARK: Operators and faults

    mutating func stop(_ server: Int) { servers[server].process = nil }

    /// Starts the server on its present directory, as `Lifecycle.start` says.
    mutating func start(
        _ server: Int, isForced: Bool = false, isRecovery: Bool = false, clock: Clock = .right
    ) {
        guard let disk: Disk = servers[server].disk else { return }
        let source: Cluster = clusters[disk.cluster]
        var directory = DirectoryState()
        (directory.isClaimed, directory.formation) = (true, source.identity.formation)
        directory.replacement = flaw == .marksAreLost ? nil : disk.mark
        if isRecovery || isForced && flaw == .forcedCopiesDeclare { directory.order = .force }
        stop(server)
        let start: Lifecycle.Start = Lifecycle.start(on: directory, isForced: isForced)
        if !isForced, !isRecovery { judge(start, on: disk) }
        if case .force(let declaresSuccessor) = start {
            let origin: Origin = isRecovery && source.origin != .copy ? .recovery : .copy
            let new: Int = form(.only(server), origin, clock, from: disk.cluster)
            clusters[new].identity = ClusterIdentity(
                clusterID: source.identity.clusterID, formation: clusters[new].identity.formation,
                predecessors: declaresSuccessor
                    ? [source.identity.formation] + source.identity.predecessors : [])
            if isRecovery { clusters[new].replaces = source.replaces.union(.only(disk.cluster)) }
            replaceDisk(of: server, by: Disk(cluster: new))
        } else if start != .resume {
            return
        }
        run(server, isRestart: true)
    }

    /// Wipes the servers, and bootstraps a cluster on them or restores a backup of the production cluster.
    mutating func rebuild(_ wiped: Indices, voters: Indices, _ origin: Origin, _ clock: Clock) {
        let new: Int = form(voters, origin, clock, from: origin == .copy ? Self.production : nil)
        for server: Int in Self.all where wiped.has(server) {
            replaceDisk(of: server, by: Disk(cluster: new))
            run(server, isRestart: false)
        }
    }

    /// Wipes the server, which then joins that cluster.
    mutating func join(_ server: Int, to cluster: Int) {
        clusters[cluster].voters.insert(.only(server))
        replaceDisk(of: server, by: Disk(cluster: cluster))
        run(server, isRestart: false)
        for member: Int in Self.all { servers[member].process?.observedIn = nil }
    }

    mutating func startOldCopy(_ server: Int) {
        replaceDisk(of: server, by: servers[server].oldCopy)
        start(server)
    }

    private mutating func replaceDisk(of server: Int, by disk: Disk?) {
        servers[server] = Server(disk: disk, oldCopy: servers[server].disk ?? servers[server].oldCopy)
    }

    private mutating func form(_ voters: Indices, _ origin: Origin, _ clock: Clock, from source: Int? = nil)
        -> Int
    {
        let number = UInt64(clusters.count + 1)
        let rightTime: Int64 = FormationStamp.earliestMilliseconds + 1_000_000 + Int64(number)
        let time: Int64 =
            switch clock {
            case .right: rightTime
            case .behind: rightTime - 1_000
            case .ahead: rightTime + 1_000
            case .unset: 0
            }
        let isRandom: Bool = origin == .earlyRelease || clock == .unset && flaw == .unsetClocksDrawAllBits
        let stamp: UInt64 = FormationStamp.nonce(
            unixMilliseconds: time, isDeliberate: source != nil && flaw != .copiesLookBootstrapped,
            random: number)
        // The same settings bootstrap the same cluster ID again, and a restore has another.
        let clusterID = UInt64(source == nil ? voters.rawValue : 8 + voters.rawValue)
        var cluster = Cluster(
            identity: ClusterIdentity(clusterID: clusterID, formation: isRandom ? number : stamp),
            voters: voters, origin: origin)
        if let source { cluster.sources = clusters[source].sources.union(.only(source)) }
        clusters.append(cluster)
        return clusters.count - 1
    }

    private mutating func run(_ server: Int, isRestart: Bool) {
        guard let cluster: Int = servers[server].disk?.cluster else { return }
        let settings = Lifecycle.Settings(
            electionTimeout: .seconds(1), isRestart: isRestart)
        servers[server].process = Process(
            core: Lifecycle(settings, at: now), cluster: cluster,
            history: History(quorumPeriod: periods, unasked: isRestart ? clusters[cluster].voters : []))
    }

    // MARK: The hosts

    mutating func wait() {
        periods += 1
        for server: Int in Self.all { servers[server].process?.history.beginPeriod() }
    }

    /// One server sends its status to another, and gets the answer.
    mutating func exchange(from asker: Int, to target: Int) {
        let before: LifecycleWorld = self
        tell(target, from: asker)
        tell(asker, from: target)
        step(asker, .asked(Self.entries[target].id))
        judgeContact(of: asker, with: target, before: before)
        judgeContact(of: target, with: asker, before: before)
    }

    private mutating func tell(_ receiver: Int, from sender: Int) {
        guard let process: Process = servers[sender].process, var status: ServerStatus = process.core.status,
            let cluster: Int = servers[receiver].process?.cluster
        else { return }
        flaw?.alter(&status, for: clusters[cluster].identity)
        servers[receiver].process?.history.note(process, at: sender, isOwnCluster: process.cluster == cluster)
        step(receiver, .heard(status, address: "\(sender)", isAuthentic: true))
    }

    private mutating func step(_ server: Int, _ input: Lifecycle.Input) {
        let (now, wasServing): (Instant, Bool) = (now, servers[server].process?.isServing == true)
        servers[server].process?.core.step(input, at: now)
        if !wasServing, servers[server].process?.isServing == true { judgeFirstService(of: server) }
    }

    /// Carries out the exits and shows every core its quorum, until nothing changes.
    mutating func settle() {
        repeat {
            for server: Int in Self.all { carryOutExit(of: server) }
            for server: Int in Self.all { observe(server) }
        } while servers.contains(where: { $0.process?.core.exit != nil })
    }

    private mutating func carryOutExit(of server: Int) {
        guard let process: Process = servers[server].process, let exit: ExitReason = process.core.exit else {
            return
        }
        judge(exit, of: process)
        if case .replaced(let replacement) = exit {
            let formation: UInt64 = clusters[process.cluster].identity.formation
            servers[server].disk?.mark = ReplacementMark(formation: formation, replacement)
            servers[server].disk?.wasReplaced = true
            for member: Int in Self.all where member != server && isPeer(member, of: server) {
                tell(member, from: server)
                if servers[member].process?.core.exit == nil {
                    brokenRules.append(.stoppedServerTellsMembers)
                }
            }
        }
        stop(server)
    }

    private func isPeer(_ other: Int, of server: Int) -> Bool {
        canTalk(server, other) && servers[other].process?.cluster == servers[server].process?.cluster
    }

    private mutating func observe(_ server: Int) {
        guard var process: Process = servers[server].process else { return }
        let cluster: Cluster = clusters[process.cluster]
        let peers: [Int] = Self.all.filter { isPeer($0, of: server) }
        let hasQuorum: Bool = peers.count * 2 > cluster.voters.count
        let isLeader: Bool = hasQuorum && peers.first == server
        let isCurrent: Bool =
            process.observedIn == periods && process.hasQuorum == hasQuorum && process.isLeader == isLeader
        if !isCurrent {
            (process.observedIn, process.hasQuorum, process.isLeader) = (periods, hasQuorum, isLeader)
            if hasQuorum { process.history.quorumPeriod = periods }
            servers[server].process = process
            var status = ServerStatus(
                cluster: cluster.identity, server: Self.entries[server],
                members: Self.all.filter(cluster.voters.has).map { Self.entries[$0] })
            status.joinList = ["all"]
            status.hasQuorum = hasQuorum || flaw == .everyServerClaimsQuorum
            let leaderHeard: Instant? = status.hasQuorum ? now : nil
            step(server, .observed(status, leaderHeard: leaderHeard, isLeader: isLeader))
            let progress = StartProgress(isMeasured: true, isPublished: status.hasQuorum, canVote: true)
            step(server, .progressed(progress))
        }
        guard servers[server].process?.isServing == false else { return }
        for member: Int in Self.all where member != server {
            let isUnreachable: Bool = !canTalk(server, member)
            if isUnreachable { servers[server].process?.history.unasked.remove(.only(member)) }
            if isUnreachable || flaw == .questionsFailAtOnce, awaitsAnswer(server, from: member) {
                step(server, .asked(Self.entries[member].id))
            }
        }
    }
}

extension LifecycleWorld.Process {
    var isServing: Bool { core.exit == nil && core.readiness >= .serving }

    var isReplaced: Bool { if case .replaced = core.exit { true } else { false } }
}
