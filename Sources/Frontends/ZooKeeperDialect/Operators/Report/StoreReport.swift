import Coordination
import FileAccess
import Glibc

/// What the store and the disk say. It is read on a thread that may take its time.
struct StoreReport: Sendable {
    struct Session: Sendable {
        var id: SessionID
        /// What counts its time.
        var lease: LeaseID
        /// Without a word for so many milliseconds it ends.
        var milliseconds: Int64
        /// Paths of the nodes that go with it, in order.
        var ephemerals: [[UInt8]]
        /// On the clock of `TrafficRecord`, as the leader counts it; nil where nobody was asked.
        var end: Int64?
    }

    /// Of the last change of the tree.
    var revision: Int64 = 0
    var nodeCount: Int64 = 0
    var ephemeralCount: Int64 = 0
    var dataBytes: Int64 = 0
    var sessionCount = 0
    var sessions: [Session] = []
    var dataDirectoryBytes: Int64 = 0
    var logDirectoryBytes: Int64 = 0
    /// As it is stored.
    var configuration: TreeNode?

    init() {}

    init(_ scope: ReportScope, _ service: any CoordinationService, _ installation: Installation) throws {
        if scope.contains(.tree) || scope.contains(.sessions) {
            try service.read { reader in
                let tree = TreeReader(reader)
                revision = try tree.revision()
                (nodeCount, ephemeralCount, dataBytes) = try tree.totals()
                let ids = try tree.sessions()
                sessionCount = ids.count
                guard scope.contains(.sessions) else { return }
                for id in ids {
                    guard let session = try tree.session(id) else { continue }
                    let ephemerals = try tree.ephemerals(of: id)
                    sessions.append(
                        Session(
                            id: id, lease: session.lease, milliseconds: session.milliseconds,
                            ephemerals: ephemerals))
                }
            }
        }
        if scope.contains(.configuration) {
            configuration = try service.read { try TreeReader($0).node(at: ClusterConfiguration.path) }
        }
        if scope.contains(.directories) {
            logDirectoryBytes = Self.bytes(below: installation.logDirectory, except: nil)
            dataDirectoryBytes = Self.bytes(
                below: installation.dataDirectory, except: installation.logDirectory)
        }
    }

    /// What the files take on the disk; what goes meanwhile does not count.
    private static func bytes(below directory: String, except other: String?) -> Int64 {
        guard !directory.isEmpty, directory != other else { return 0 }
        var sum: Int64 = 0
        for name in (try? LocalFile.names(in: directory)) ?? [] {
            let path = "\(directory)/\(name)"
            var status = stat()
            guard lstat(path, &status) == 0 else { continue }
            if status.st_mode & S_IFMT == S_IFDIR {
                sum += bytes(below: path, except: other)
            } else {
                sum += Int64(status.st_blocks) * 512
            }
        }
        return sum
    }
}
