import CommandSupport
import Coordination
import EtcdDialect
import Glibc
import Runtime
import ServerConfiguration
import ServerHost
import TextForms
import ZooKeeperDialect

/// One run of `synod restore`, `synod snapshot restore` or `etcdutl snapshot restore`.
struct RestoreCommand {
    private let file: String
    private var values: FlagValues
    /// Of an Apache ZooKeeper.
    private var logDirectory: String?
    private let keys: BackupKeys
    private var options: ServerOptions

    init(_ file: String, _ given: FlagValues, _ personality: Personality) throws {
        BackupLocation(file, given).warnOfUnusedFlags(command: "restore")
        var values: FlagValues = given
        var logDirectory: String? = values.given["data-log-dir"]
        if let path: String = values.given["zoo-cfg"] {
            let configuration = try ZooConfiguration(
                text: try ProcessInput.contents(path), path: path, .system)
            values.supply(configuration.flags.filter { name, _ in restoreFlags.contains { $0.name == name } })
            let own = configuration.apacheDirectories
            if logDirectory == nil, own.data.split(separator: "/") == file.split(separator: "/") {
                logDirectory = own.log
            }
        }
        if let path: String = values.given["config-file"], !path.isEmpty {
            try Self.supply(&values, from: path)
        }
        if given.isGiven("initial-advertise-peer-urls"), !Self.listsMembers(values) {
            throw Self.missingMemberList("--initial-advertise-peer-urls is set")
        }
        var memberValues: FlagValues = values
        memberValues.withdraw(restoreFlags.filter { !restoredMemberFlagNames.contains($0.name) })
        (self.file, self.values, self.logDirectory) = (file, values, logDirectory)
        keys = try BackupKeys(path: values[BackupKeys.flagName])
        options = try ServerOptions(memberValues, personality: personality)
        // The data directory of a ZooKeeper has lost no history.
        let isMigration: Bool = !values.isGiven("to") && access("\(file)/.", F_OK) == 0
        options.revisionJump = try Self.jump(values, keepsRevisions: isMigration)
        options.adjustRestoredStore = {
            [names = options.initialCluster.map(\.name)] (store: any OrderedStore) in
            for (node, services) in try FormerMemberNodes.convert(except: names, in: store) {
                Self.say(
                    "the new cluster has no member \"\(node)\", so its \(services) Consul services now belong to an external "
                        + "node of that name, whose checks nobody runs")
            }
        }
    }

    private static func say(_ text: String) { writeAll("synod restore: \(text)\n", to: 2) }

    /// Flags win, because a restore often goes to another directory than the one in the file.
    private static func supply(_ values: inout FlagValues, from path: String) throws(UsageError) {
        let file: [String: String] = try ConfigurationFile(
            text: try ProcessInput.contents(path), path: path, flags: serverFlags
        ).values
        values.supply(
            file.filter { name, _ in restoreFlags.contains { $0.name == name } && name != "keep-revisions" })
        guard !listsMembers(values) else { return }
        if let listening: String = file["listen-peer-urls"], !listening.contains("//0.0.0.0"),
            !listening.contains("//[::]")
        {
            values.supply(["initial-advertise-peer-urls": listening])
        }
        if let flag: String = ["join", "discovery-srv"].first(where: { file[$0]?.isEmpty == false }) {
            throw missingMemberList("\(path) has \(flag)")
        }
    }

    private static func listsMembers(_ values: FlagValues) -> Bool {
        values.isGiven("initial-cluster") && !values["initial-cluster"].isEmpty
    }

    /// - Parameter sign: the setting which shows that the member has peers.
    private static func missingMemberList(_ sign: String) -> UsageError {
        UsageError(
            message: """
                cannot restore without --initial-cluster, because \(sign): each member that is restored this way would become a \
                separate cluster. List all members in --initial-cluster. For a single server, or one that the others will join \
                with empty data directories, list only that one, as NAME=PEER_URL
                """, exitCode: 2)
    }

    private static func jump(_ values: FlagValues, keepsRevisions: Bool) throws(UsageError) -> RevisionJump? {
        let keeps: Bool? = values.givenBool("keep-revisions")
        guard values.isGiven("bump-revision") || values.isTrue("mark-compacted") else {
            return keeps ?? keepsRevisions ? nil : RevisionJump(toClockAt: 0)
        }
        guard keeps != true else {
            throw UsageError(
                message: "--keep-revisions contradicts --bump-revision and --mark-compacted", exitCode: 2)
        }
        guard let distance: Int64 = values.integer("bump-revision"), distance < 1 << 60 else {
            throw UsageError(message: "--bump-revision must be less than 2^60")
        }
        var jump = RevisionJump(by: distance)
        jump.marksCompacted = values.isTrue("mark-compacted")
        return distance > 0 || jump.marksCompacted ? jump : nil
    }

    mutating func run() throws {
        let restored: Restoration
        if values.isGiven("to") {
            try refuseSnapshotFlags()
            restored = try PointInTimeRestore.run(from: file, values, keys: keys, options, say: Self.say)
        } else {
            try PointInTimeRestore.checkUnused(for: file, values)
            restored = access("\(file)/.", F_OK) == 0 ? try restoreZooKeeperDirectory() : try restoreFile()
        }
        if let jump: RevisionJump = options.revisionJump {
            Self.say(
                "when the cluster starts, its revision will rise "
                    + (jump.followsClock
                        ? "above any that was issued before" : "by \(values["bump-revision"])")
                    + (jump.marksCompacted
                        ? ", and watchers must read their keys again"
                        : jump.followsClock
                            ? ", and watchers that have seen later writes must read their keys again" : ""))
        }
        print(
            "restored member \"\(options.name)\" into \(options.dataDirectory): member ID "
                + "\(String(restored.memberID, radix: 16)), cluster ID "
                + "\(String(restored.clusterID, radix: 16)), revision \(restored.contents.revision), "
                + "\(restored.contents.entries) entries\(values.isGiven("to") ? " before the replay" : "")")
    }

    private func refuseSnapshotFlags() throws {
        guard values.isGiven("skip-hash-check") else { return }
        throw UsageError(message: "--skip-hash-check applies only to etcd snapshots, and \(file) is not one")
    }

    private func restoreZooKeeperDirectory() throws -> Restoration {
        try refuseSnapshotFlags()
        return try ApacheDirectories(data: file, log: logDirectory).restore(options, notice: Self.say)
    }

    private mutating func restoreFile() throws -> Restoration {
        let source = try BackupSource(file, keys: keys)
        do {
            let beginning: [UInt8] = try source.read()
            if EtcdSnapshot.isOne(beginning) { return try restoreEtcdSnapshot() }
            try refuseSnapshotFlags()
            if ApacheData.isSnapshot(beginning) {
                var snapshot = try ApacheData(snapshot: try path(of: "a ZooKeeper snapshot"))
                return try snapshot.restore(options, notice: Self.say)
            }
            var next: [UInt8]? = beginning
            return try Restoration.restore(options) { try next.take() ?? source.read() }
        } catch let error as CheckpointError {
            throw UsageError(message: "\(file == "-" ? "standard input" : file) is \(error)")
        } catch let error as EtcdSnapshotError {
            throw UsageError(message: "\(file) is \(error)")
        }
    }

    /// For a kind of file that is not read as a stream.
    private func path(of kind: String) throws -> String {
        guard file != "-" else {
            throw UsageError(message: "cannot restore \(kind) from standard input; name a file instead")
        }
        guard !BackupSource.isEncrypted(try BackupSource(file).read()) else {
            throw UsageError(message: "\(file) is \(kind) that has been encrypted; decrypt it with age first")
        }
        return file
    }

    private mutating func restoreEtcdSnapshot() throws -> Restoration {
        let snapshot = try EtcdSnapshot(
            try path(of: "an etcd snapshot"), checksHash: !values.isTrue("skip-hash-check"))
        // As in etcd, a given distance takes effect at once.
        let immediate: RevisionJump? =
            options.revisionJump?.followsClock == false ? options.revisionJump.take() : nil
        let (bump, marks): (Int64, Bool) = (
            immediate?.revision(after: 0) ?? 0, immediate?.marksCompacted == true
        )
        return try Restoration.restore(options) { (store: any OrderedStore) in
            let (revision, events) = try snapshot.fill(store, bump: bump, marksCompacted: marks)
            // Members that were raised differently are of different clusters.
            let digest: UInt64 = snapshot.digest ^ UInt64(bump) << 1 ^ (marks ? 1 : 0)
            return Restoration.Contents(revision: revision, entries: UInt64(events), digest: digest)
        }
    }
}
