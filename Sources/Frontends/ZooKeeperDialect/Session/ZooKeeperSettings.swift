import Coordination
import Endpoints

/// What an operator may choose for ZooKeeper's clients, with Apache's defaults.
package struct ZooKeeperSettings: Sendable {
    /// Milliseconds, in which the bounds of sessions are counted unless they are given.
    package var tickTime: Int64 = 2000
    /// Milliseconds; a client that asks for less or more gets these.
    package var minSessionTimeout: Int64?
    package var maxSessionTimeout: Int64?
    /// Behind which prefix etcd's clients find the tree as keys; nil leaves that as it is, and empty is nowhere.
    package var mirror: [UInt8]?
    /// Milliseconds between two looks for containers and timed nodes that are to go.
    package var collectionInterval: Int64 = 10_000
    /// Of a request, without its length. (`jute.maxbuffer`.)
    package var maxFrameBytes = 0xfffff
    /// Of an answer: a longer one is an error, which clients understand that would break off at its length. Nil for no limit.
    package var maxAnswerBytes: Int?
    /// Milliseconds that a client may take to ask for its session. (`zookeeper.nio.sessionlessCnxnTimeout`.)
    package var introductionTime: Int64 = 10_000
    /// Of one address; 0 for no limit.
    package var maxClientConnections = 60
    /// Whether hard limits of quotas refuse anything.
    package var enforcesQuotas = false
    /// `user:base64(sha1(user:password))` of who may do everything.
    package var superDigest: [UInt8]?
    /// Whether every client bypasses the ACLs of znodes. (`skipACL`.)
    package var skipsACLs: Bool = false
    package var authentication = AuthenticationSettings()
    package var sourceQuorum = SourceQuorum(security: QuorumSecurity(hosts: []), stores: nil)
    package var authorizer: ClusterAuthorizer = ClusterAuthorizer()
    /// Whether a process without a quorum serves reads to clients that ask for such a server. (`readonlymode.enabled`.)
    package var servesReadsAlone = false
    /// Whether clients with the right may change who the members are. (`reconfigEnabled`.)
    package var allowsReconfiguration = false
    /// Whether a reconfiguration may leave a single voter. (`standaloneEnabled=false`.)
    package var allowsSingleVoter: Bool = false
    /// Whether the servers that `reconfig` adds get https peer URLs.
    package var peersUseTLS: Bool = false
    /// The servers in the operator's file, a line `server.N=HOST:PORT:ELECTIONPORT[:ROLE][;[ADDRESS:]CLIENTPORT]` each. Clients
    /// see the ports of elections and of clients in `/zookeeper/config`; members know neither of each other.
    package var ensemble: [String] = [] {
        didSet { servers = ensemble.compactMap { try? EnsembleServer(line: $0[...]) } }
    }
    private(set) var servers: [EnsembleServer] = []
    /// Whether the AdminServer offers the command `snapshot`. (`admin.snapshot.enabled`.)
    package var servesSnapshots: Bool = true
    /// Which of the four-letter words are answered; "*" for all.
    package var answeredWords: [String] = ["srvr"]
    /// Is told sentences about clients, for the log.
    package var notice: @Sendable (String) -> Void = { _ in }

    package init() {}

    /// How often `lookAfterSessions` runs: four times per tick, and at least eight times within the shortest session.
    var sessionCheckMilliseconds: Int64 { max(1, min(tickTime / 4, sessionTimeout(wanted: 0) / 8)) }

    func sessionTimeout(wanted: Int32) -> Int64 {
        min(max(Int64(wanted), minSessionTimeout ?? 2 * tickTime), maxSessionTimeout ?? 20 * tickTime)
    }
}
