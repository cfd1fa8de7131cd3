import Automata
import Coordination
import Lifecycle
import Member
import NIOCore
import WriteAheadLog

/// Everything that a server is told when it starts. The defaults are etcd's.
package struct ServerOptions: Sendable {
    /// A member of the cluster as its operator names it before it exists.
    package struct InitialMember: Hashable, Sendable {
        package var name: String
        /// `http://host:port`; the host is a name or an address, IPv6 in brackets.
        package var peerURLs: [String]
        /// It follows the others and has no vote.
        package var isLearner: Bool

        package init(name: String, peerURLs: [String], isLearner: Bool = false) {
            self.name = name
            self.peerURLs = peerURLs
            self.isLearner = isLearner
        }
    }

    package enum ClusterState: Hashable, Sendable {
        /// The members of `initialCluster` form the cluster.
        case new
        /// The cluster exists. `ClusterSearch` asks it who the member is before anything else.
        case existing
    }

    package typealias AutoCompaction = Member.AutoCompaction

    package enum LogLevel: Int, Comparable, Sendable {
        case debug, info, warning, error
        /// What ends the process.
        case fatal
        package static func < (a: LogLevel, b: LogLevel) -> Bool { a.rawValue < b.rawValue }
    }

    package var name = "default"
    /// Made when it does not exist; used by one process at a time.
    package var dataDirectory: String
    /// Where the log lies; `nil` for within the data directory.
    package var logDirectory: String? = nil
    package var listenPeerURLs = ["http://localhost:2380"]
    package var advertisePeerURLs = ["http://localhost:2380"]
    /// Published to the cluster, for clients that ask for its members.
    package var advertiseClientURLs = ["http://localhost:2379"]
    /// Must hold this member. Empty: this member alone.
    package var initialCluster: [InitialMember] = []
    /// Clusters with different tokens have different ids even when their addresses are the same.
    package var clusterToken = "etcd-cluster"
    package var clusterState = ClusterState.new
    /// What `ClusterSearch` has found for a member that joins.
    var place: Discovery.Place? = nil
    /// If set, `ClusterSearch` completes these options before the server starts.
    package var join: JoinOptions? = nil
    /// Consul's datacenter. Servers that name different ones refuse each other's join requests.
    package var joinDatacenter: String? = nil

    package var heartbeatInterval = TimeSpan.milliseconds(100)
    package var electionTimeout = TimeSpan.milliseconds(1000)
    /// A durable point of the store is due after this many applied entries; a large store multiplies them.
    package var checkpointEntries = 100_000
    /// The member takes back its own alarm NOSPACE once there is room again; otherwise an operator does.
    package var disarmsNoSpace = false
    /// As leader, the server restores the vote of a member that has caught up on a new data directory.
    package var restoresVotes: Bool = true
    /// Metrics of the surrounding process, which the server reports with its own. Called on any thread.
    package var processMetrics: @Sendable () -> [ServiceMetric] = { [] }
    /// So often the leader has the members compare their stores, unless nothing was written; nil: never.
    package var comparisonInterval: TimeSpan? = .seconds(3600)
    /// The member has them do so once it has started.
    package var comparesAtStart = false
    /// The time in which the whole store is read from the disk and verified. Nil turns the scrub off.
    package var scrubInterval: TimeSpan? = .seconds(3600)
    /// Whether the process restarts the server to repair its store or to rejoin. `Server.start` sets it.
    var canRestart: Bool = false
    /// Makes a cluster of this member alone, with the data that it has: the others are lost for good.
    package var forcesNewCluster = false
    /// What a restore or a forced cluster does to the revision. One that follows the clock gets its time later.
    package var revisionJump: RevisionJump? = nil
    /// Whether the settings take the initial members from DNS, which is asked only while the data directory is empty.
    package var discoversMembers: Bool = false
    /// Makes the last changes to a store that is being restored. They must be the same on every member.
    package var adjustRestoredStore: @Sendable (any OrderedStore) throws -> Void = { _ in }
    /// Entries that are kept behind a durable point for members that lag.
    package var catchUpEntries = 5_000
    /// The most log that a leader retains beyond those, so that a follower needs no checkpoint, or no second one.
    package var followerLogBytes: Int = 256 << 20
    /// The memory that the process may use, including the page cache.
    package var memoryBytes: Int = .max
    /// The relative error of clock rates that reads answered by the leader's lease may rely on; `nil` leaves
    /// such reads off.
    package var leaseReadsClockDriftPPM: UInt64? = nil
    package var limits = ServiceLimits()
    /// The state machines of the APIs that flags secure. While there is one, the other APIs get a default
    /// storage quota. etcd also counts as secured while its authentication is enabled in the store.
    package var securedSpaces: [SpaceID] = []
    /// The state machines of the APIs that have authentication but also take writes without credentials. They
    /// count as secured for the quotas unless another API is fully secured.
    package var partlySecuredSpaces: [SpaceID] = []
    /// The storage quota of an API in bytes, by its state machine. Zero turns the default quota off.
    package var apiQuotaBytes: [SpaceID: Int] = [:]
    package var prefixQuotas: [PrefixQuota] = []
    /// Copies of these options share it.
    package let control = MemberControl()
    /// Nil leaves the change journal in the store untouched.
    package var historyRetention: ChangeJournal.Retention? = nil
    /// Receives every batch of applied commands, on the replica thread. It must not block.
    package var archive: (@Sendable (AppliedCommands) -> Void)? = nil
    /// What there is on the log. All members must have the same.
    package var families = Ledger.families
    package var autoCompaction = AutoCompaction.off
    /// Off only for tests and `--unsafe-no-fsync`.
    package var synchronises = true
    /// Smaller segments let a short test rotate the WAL.
    package var walSegmentBytes: Int = WriteAheadLog.Options().segmentBytes
    /// What the log's files are made of; tests bring some that hang.
    var logFiles: any FileSystem = SystemFiles.shared
    /// Requests of clients that wait for an answer; past it they are told that there are too many.
    package var pendingRequestLimit = 65_536
    /// What these requests may hold together, wherever the leader is; past it they are refused in the same way.
    /// A single one above it is taken while nothing else waits.
    package var pendingBytesLimit = 128 << 20

    /// Must be there where a peer URL says `https`.
    package var peerEncryption: PeerEncryption? = nil
    /// Who may use the peer port. Nil admits every server that names a member's ID or asks to join.
    package var peerAccess: PeerAccessPolicy? = nil
    /// The peer port also accepts plaintext, while TLS is being turned on.
    package var isInTLSTransition: Bool = false
    /// Nil accepts any number of connections on the peer port.
    package var peerConnectionLimit: PeerConnectionLimit? = nil
    /// Sets `SO_REUSEPORT` on the peer port.
    package var reusesPeerPort: Bool = false
    /// Takes the connections of another protocol on the peer port.
    package var peerPortSharing: PeerPortSharing? = nil
    /// Event loops for the peers' connections; `nil` makes one of the server's own.
    package var peerEventLoops: (any EventLoopGroup)? = nil
    package var logThreshold = LogThreshold(.info)
    /// Takes one line; called on any thread.
    package var log: @Sendable (LogRecord) -> Void = { _ in }

    package init(dataDirectory: String) { self.dataDirectory = dataDirectory }
}

/// Why a server could not start, or had to stop.
package struct ServerError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// The options contradict each other or cannot be read.
        case badOptions
        /// The data directory belongs to another cluster or member, or is in use.
        case foreignDirectory
        case directoryInUse
        case cannotListen
        case damaged
        case failed
    }
    package var code: Code
    package var message: String
    /// The WAL does not continue from the store, but would from a later one.
    var isStoreBehindWAL: Bool = false

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    init(storeBehindWAL message: String) {
        self.init(.damaged, message)
        isStoreBehindWAL = true
    }

    package var description: String { message }
}
