import Automata
import Coordination

extension MemberCore {
    public struct Settings: Sendable {
        public var electionTimeout: TimeSpan
        public var limits = ServiceLimits()
        /// Requests of clients that wait for an answer; past it they are told that there are too many.
        public var pendingRequestLimit = 65_536
        /// What these requests may hold together. A single one above it is taken while nothing else waits.
        public var pendingBytesLimit = 128 << 20
        public var autoCompaction = AutoCompaction.off
        /// What is applied is made durable at the latest after this many entries.
        public var checkpointEntries = 100_000
        /// The upper bound of `FollowerRetention.limitBytes`.
        package var followerLogBytes: Int = 0
        /// From this size on, a checkpoint costs so much that the leader retains its log for every lagging follower.
        package var largeStoreBytes: Int = 256 << 20
        /// The member takes back its own alarm for want of room once there is some again.
        public var disarmsNoSpace = false
        /// As leader, the member restores the vote of a voter that has caught up on a new disk.
        public var restoresVotes: Bool = true
        /// So often the leader has the members compare their stores; nil: never.
        public var comparisonInterval: TimeSpan?
        /// The member has them do so once it has started.
        public var comparesAtStart = false
        /// How this member can be reached, for it to tell the cluster.
        public var name = ""
        public var clientURLs: [String] = []
        /// Those that it was given at its first start, if it was.
        public var peerURLs: [String]?
        /// No number of a proposal or a question from there on was used in an earlier life, of which a lost disk may
        /// have known: drawn from very many.
        public var firstNumber: UInt64

        public init(electionTimeout: TimeSpan, firstNumber: UInt64) {
            self.electionTimeout = electionTimeout
            self.firstNumber = firstNumber
        }
    }
}
