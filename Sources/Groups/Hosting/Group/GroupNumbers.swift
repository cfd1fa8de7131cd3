/// How a member is doing, at one moment. Counts are since it joined.
public struct GroupNumbers: Hashable, Sendable {
    /// Another member, and how many of this one's multicasts it is not known to have delivered.
    public struct Lag: Hashable, Sendable {
        public let member: String
        public let multicasts: UInt64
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

    /// Nil if no member lags.
    public var slowest: Lag? { lags.filter { $0.multicasts > 0 }.max { $0.multicasts < $1.multicasts } }

    public var samples: [Sample] {
        func sample(_ name: String, _ value: some BinaryInteger, _ help: String) -> Sample {
            Sample(name: "synod_group_" + name, help: help, value: Double(value))
        }
        return [
            sample("members", members, "Members of the last view."),
            sample("waiting", isWaiting ? 1 : 0, "1 while the member is in no group that goes on."),
            sample("views_total", views, "Views installed."),
            sample("exclusions_total", exclusions, "Times that the others went on without the member."),
            sample("departures_total", departures, "Members that left a view, or were left out."),
            sample("yields_total", yields, "Times that another group's state replaced the member's."),
            sample(
                "foundings_total", foundings, "Times that the member founded the group, or founded it again."),
            sample("multicasts_total", accepted, "Multicasts that the application handed in."),
            sample("multicasts_unsettled", accepted - settled, "Own multicasts that some member may lack."),
            sample("multicasts_lost_total", lost, "Own multicasts that were reported lost."),
            sample("deliveries_total", delivered, "Multicasts delivered."),
            sample("queued_bytes", queuedBytes, "Bytes of multicasts that wait to go out."),
            sample(
                "kept_bytes", keptBytes, "Bytes of multicasts kept until every member has delivered them."),
            sample("unread_bytes", unreadBytes, "Bytes of events that the application has not read."),
            sample("held_batches", held, "Batches that wait for their turn, or are held for other members."),
        ]
            + lags.map { lag in
                var one = sample(
                    "peer_lag", lag.multicasts, "Own multicasts that the peer may not have delivered.")
                one.peer = lag.member
                return one
            }
    }
}
