import Automata

/// How the operator of a run has set the cluster up.
@Simulated struct SitePlan {
    enum Bootstrap: CaseIterable {
        case initialCluster
        case expectedSize
        /// One server starts alone, and keeps its flags when the others join it.
        case growth
    }

    nonisolated static let consulToken: String = "00000000-0000-0000-0000-00000000000a"

    let size: Int
    let bootstrap: Bootstrap
    /// Whether a server that starts alone does so with `--join` instead of `--initial-cluster`.
    let firstServerListsItself: Bool = World.random.coin()
    let clientAPIs: [API]
    let servedAPIs: [API]
    /// False if a server loses data, because a torn write on another one can then cost the quorum.
    let toleratesTornWrites: Bool
    /// Whether a disk loses or refuses a write. Otherwise, no store may ever need a repair.
    let damagesDisks: Bool
    /// Whether a short run deletes WAL segments.
    let trimsWAL: Bool
    let hasBusyCPUs: Bool = World.oneIn(6)
    let archives: Bool
    let hasConsulACLs: Bool
    let hasZnodeACLs: Bool
    let walSegmentBytes: Int?
    private(set) var flags: [String] = []
    /// Added to the latency between servers, if they are in different regions.
    private(set) var peerLatency: TimeSpan = .zero

    var hasAuditFile: Bool { flags.contains("--audit-log=" + AuditChecker.fileName) }

    init(for procedures: [Procedure]) {
        size =
            World.settings.serverCount
            ?? (procedures.allSatisfy(\.suitsOneServer) && World.oneIn(2) ? 1 : World.oneIn(10) ? 5 : 3)
        let mayHideVoters: Bool = !Set(procedures).isDisjoint(with: [.rollback, .readError, .bitFlip])
        let grows: Bool = procedures.contains(.secondCluster) || mayHideVoters && World.random.coin()
        bootstrap = grows ? .growth : World.random.element(Bootstrap.allCases)
        let trimsOften: Bool =
            procedures.contains(.catchUp) || World.oneIn(3) != procedures.contains(.powerFailure)
        walSegmentBytes = World.oneIn(3) != (trimsOften || procedures.contains(.fullDisk)) ? 8192 : nil
        trimsWAL = trimsOften && walSegmentBytes != nil
        let needsAllAPIs: Bool = procedures.contains(.keptRevisions) || procedures.contains(.largeDeletion)
        // Once one API is secured, a standby and the other APIs' maintenance calls would need credentials.
        let allowsACLs: Bool = !needsAllAPIs && !procedures.contains(.standby)
        let revokes: Bool =
            allowsACLs && procedures.contains(.revocation) && World.settings.apis.contains(.consul)
        clientAPIs =
            revokes
            ? [.consul] : Array(World.random.shuffled(World.settings.apis).prefix(World.oneIn(4) ? 2 : 1))
        servedAPIs = !revokes && World.oneIn(4) || needsAllAPIs ? API.allCases : clientAPIs
        hasConsulACLs = revokes || allowsACLs && servedAPIs == [.consul] && procedures.contains(.requests)
        // A standby would also need credentials to copy a znode with an ACL.
        hasZnodeACLs = !procedures.contains(.standby)
        toleratesTornWrites = !procedures.contains(where: \.losesData)
        damagesDisks = !toleratesTornWrites || procedures.contains(.failedSync)
        let repeatsRevisions: Bool = procedures.contains(.keptRevisions) || procedures.contains(.startOver)
        archives = procedures.contains(.restore) && !repeatsRevisions && !World.oneIn(4)
        if procedures.contains(.deadVoter) { flags.append("--cluster-size=\(size)") }
        if hasConsulACLs { flags += ["--consul-acl=allow", "--consul-acl-token=\(Self.consulToken)"] }
        // A cluster with ACLs lets no server join without credentials. ZooKeeper's script leaves a restricted znode.
        if hasConsulACLs || hasZnodeACLs && servedAPIs.contains(.zookeeper) && procedures.contains(.requests)
        {
            flags.append("--peer-secret-file=../\(RunDirectory.peerSecret)")
        }
        if servedAPIs.contains(.etcd) { flags.append("--bcrypt-cost=4") }
        if servedAPIs.contains(.zookeeper) { flags.append("--zookeeper-4lw-whitelist=*") }
        // The clients' sessions are then much shorter than two ticks.
        if servedAPIs.contains(.zookeeper), World.oneIn(4) {
            flags += ["--zookeeper-tick-time=20000", "--zookeeper-min-session-timeout=2000"]
        }
        // The scripts test ACLs, which would keep an anonymous client from changing the members.
        if servedAPIs.contains(.zookeeper), procedures.contains(.replace), !procedures.contains(.requests) {
            flags += ["--zookeeper-reconfig", "--zookeeper-skip-acl"]
        }
        // A single server raises NOSPACE for its full disk, and that alarm otherwise waits for the operator.
        if size == 1 { flags.append("--auto-disarm-nospace") }
        if archives { flags += ["--backup-to=../backups", "--archive-interval=1s"] }
        if let walSegmentBytes { flags.append("--unsafe-wal-segment-bytes=\(walSegmentBytes)") }
        // Small numbers make a short run flush, trim, compact and compare.
        if trimsOften { flags += ["--snapshot-count=20", "--snapshot-catchup-entries=5"] }
        let comparison: String = "--corrupt-check-time=5s"
        let longTimeouts: [String] = ["--heartbeat-interval=200", "--election-timeout=2000"]
        let options: [[String]] = [
            ["--auto-compaction-mode=periodic", "--auto-compaction-retention=10s"],
            [comparison], ["--scrub-interval=10s"], ["--history-retention=5m"],
            ["--audit-log=\(World.random.element([AuditChecker.fileName, "stdout"]))"],
            ["--log-level=debug", "--log-format=json"],
            longTimeouts, ["--lease-reads-clock-drift=1000"],
        ]
        for option: [String] in options where World.oneIn(3) { flags += option }
        if procedures.contains(.largeDeletion), !flags.contains(comparison) { flags.append(comparison) }
        // With the smallest TCP window, such links would carry less than the clients write.
        if flags.contains(longTimeouts[0]), Network.windowBytes >= 64 << 10, World.oneIn(3) {
            peerLatency = World.span(milliseconds: 30...100)
            World.trace("packets between servers take \(peerLatency) longer")
        }
    }
}
