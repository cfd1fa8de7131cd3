import Runtime
import ServerConfiguration

// What the server prints and logs under each name.

extension Personality {
    /// Who starts `etcd` may read its log with a program.
    var logForm: LogForm { self == .etcd ? .json : .console }

    /// What `--version` prints. Scripts read the first line of etcd's.
    var version: String {
        switch self {
        case .synod, .zooKeeper, .consul: Versions.line
        case .etcd:
            """
            etcd Version: \(Versions.etcd)
            Git SHA: Not provided (synod \(Versions.synod))
            Go Version: none
            Go OS/Arch: linux/\(Self.architecture)
            """
        }
    }

    /// How an operator has a further member taken in.
    var wayIn: String {
        self == .zooKeeper
            ? "to add a server, set reconfigEnabled=true on all servers and run this in zkCli.sh as the superuser: "
                + "reconfig -add server.N=HOST:PORT:ELECTIONPORT;CLIENTPORT. Without reconfig, as in a standby, "
                + "run synod admin member add N http://HOST:PORT on a member instead"
            : "to add a member, run: etcdctl member add NAME --peer-urls=URL"
    }

    /// What the log says when the member is ready. Who starts an etcd waits for these words.
    func readiness(name: String) -> [LogLine] {
        let ready: LogLine = "published \(name, as: "name") to the cluster, ready to serve client requests"
        guard self == .etcd else { return [ready] }
        return [
            "enabled capabilities for version \(Versions.etcdAPI, as: "cluster-version")",
            ready.with("event", .text("published local member to cluster through raft")),
        ]
    }

    private static var architecture: String {
        #if arch(x86_64)
            "amd64"
        #elseif arch(arm64)
            "arm64"
        #else
            "unknown"
        #endif
    }
}
