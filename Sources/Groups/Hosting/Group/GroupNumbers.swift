import Automata

/// How a member is doing, at one moment. Counts are since it joined.
public struct GroupNumbers: Hashable, Sendable {
    /// Another member, and how many of this one's multicasts it is not known to have delivered.
    public struct Lag: Hashable, Sendable {
        public let member: String
        public let multicasts: UInt64
        /// How long the member has not received a multicast that another member has. Zero below 1 s.
        public let stallTime: TimeSpan
        /// False until the member has confirmed that it has the group's state.
        public let hasState: Bool
    }

    /// One number as a system of metrics wants it. The names of counters end in `_total`.
    public struct Sample: Hashable, Sendable {
        public let name: String
        public let help: String
        public let value: Double
        /// The other member that it is about.
        public var peer: String?
    }

    public internal(set) var members = 0
    /// Whether it is no member of a group that goes on.
    public internal(set) var isWaiting = false
    /// With a state directory: which members are missing for a quorum.
    public internal(set) var waitingReason: String?
    public internal(set) var views: UInt64 = 0
    /// How often the others went on without it, and how many members its views have lost.
    public internal(set) var exclusions: UInt64 = 0
    public internal(set) var departures: UInt64 = 0
    public internal(set) var yields: UInt64 = 0
    public internal(set) var foundings: UInt64 = 0
    /// The member's own multicasts: how many it was handed, up to which it keeps none any more, and how many
    /// it was told are lost.
    public internal(set) var accepted: UInt64 = 0
    public internal(set) var settled: UInt64 = 0
    public internal(set) var lost: UInt64 = 0
    public internal(set) var delivered: UInt64 = 0
    /// Bytes of multicasts that wait to go out, of those that some member may lack, and of unread events.
    public internal(set) var queuedBytes = 0
    public internal(set) var keptBytes = 0
    public internal(set) var unreadBytes = 0
    /// Batches of multicasts that wait for their turn, or are held for members that may lack them.
    public internal(set) var held = 0
    public internal(set) var lags: [Lag] = []
    /// The number of the current view, or 0 while the process is in none.
    public internal(set) var view: UInt64 = 0
    public internal(set) var hasState = false
    /// How long this member has made no progress, and why. Zero and nil below 1 s.
    public internal(set) var stallTime = TimeSpan.zero
    public internal(set) var stallCause: String?
    /// Including retransmissions.
    public internal(set) var sentStateBytes: UInt64 = 0
    public internal(set) var receivedStateBytes: UInt64 = 0
    /// See `GroupMerge.isStateLost`.
    public internal(set) var stateLosses: UInt64 = 0

    /// The member that has been stalled longest, or else the one that lags most. Nil if no member lags.
    public var slowest: Lag? {
        lags.filter { $0.multicasts > 0 || $0.stallTime > .zero }.max {
            ($0.stallTime, $0.multicasts) < ($1.stallTime, $1.multicasts)
        }
    }

    public var samples: [Sample] {
        func sample(_ name: String, _ value: some BinaryInteger, _ help: String) -> Sample {
            Sample(name: "synod_group_" + name, help: help, value: Double(value))
        }
        return [
            sample("members", members, "Number of members in the latest view that this member installed."),
            sample(
                "waiting", isWaiting ? 1 : 0,
                "1 while this member is joining or its group is blocked, otherwise 0."),
            sample("views_total", views, "Total number of views that this member has installed."),
            sample(
                "exclusions_total", exclusions,
                "Total number of times that this member was excluded from the group."),
            sample(
                "departures_total", departures,
                "Total number of other members that left or were excluded from this member's views."),
            sample(
                "yields_total", yields,
                "Total number of merges in which another group's state replaced this member's state."),
            sample(
                "foundings_total", foundings,
                "Total number of times that this member created or re-created the group."),
            sample(
                "multicasts_total", accepted,
                "Total number of multicasts that the application submitted to this member."),
            sample(
                "multicasts_unsettled", accepted - settled,
                "Number of this member's multicasts that not all members are known to have delivered."),
            sample(
                "multicasts_lost_total", lost,
                "Total number of this member's multicasts that were reported to the application as lost."),
            sample(
                "deliveries_total", delivered,
                "Total number of multicasts that this member has delivered, including its own."),
            sample("queued_bytes", queuedBytes, "Bytes of multicasts in this member's send queue."),
            sample(
                "kept_bytes", keptBytes,
                "Bytes of this member's multicasts that it retains until all members have delivered them."),
            sample(
                "unread_bytes", unreadBytes, "Bytes of queued events that the application has not read yet."),
            sample(
                "held_batches", held,
                "Number of multicast batches held back for ordering or retained for other members."),
            sample(
                "has_state", hasState ? 1 : 0, "1 if this member has the group's current state, otherwise 0."),
            sample(
                "stalled_seconds", stallTime.wholeSeconds,
                "Seconds for which this member has made no progress although work is pending."),
            sample(
                "state_sent_bytes_total", sentStateBytes,
                "Total bytes of state that this member has sent, including retransmissions."),
            sample(
                "state_received_bytes_total", receivedStateBytes,
                "Total bytes of state that this member has received, including duplicates."),
            sample(
                "state_losses_total", stateLosses,
                "Total number of times that the group's state was lost before this member received it."),
        ]
            + lags.flatMap { lag -> [Sample] in
                var one = sample(
                    "peer_lag", lag.multicasts,
                    "Number of this member's multicasts that the peer is not known to have delivered.")
                one.peer = lag.member
                var stalled = sample(
                    "peer_stalled_seconds", lag.stallTime.wholeSeconds,
                    "Seconds for which the peer has held up the group by not receiving pending multicasts.")
                stalled.peer = lag.member
                return [one, stalled]
            }
    }
}
