/// A change in the history of the ledger, of whichever family.
public struct Change: Hashable, Sendable {
    public enum Kind: UInt8, Sendable { case put, delete }

    public var space: SpaceID
    public var kind: Kind
    /// What has changed, by the name that the family has for it.
    public var key: [UInt8]
    /// What the family says of it.
    public var value: [UInt8]
    public var revision: Int64
    // 0 where the family does not say.
    /// The revision at which the key came to be.
    public var created: Int64
    /// 1 for the put that made the key, one more for each put since.
    public var version: Int64
    /// With which the key goes.
    public var lease: Int64
    /// One change at most. An array, as a value cannot hold another of its own type.
    private var replaced: [Change] = []
    var replacedPosition: ReplacedPosition = ReplacedPosition()

    /// Where history has the version that a change has replaced, which saves a watcher a search. Only a change that has
    /// just been applied knows it, so it does not count for equality.
    struct ReplacedPosition: Hashable, Sendable {
        var position: HistoryPosition?

        static func == (a: ReplacedPosition, b: ReplacedPosition) -> Bool { true }
        func hash(into hasher: inout Hasher) {}
    }

    public init(
        _ kind: Kind, _ key: [UInt8], _ value: [UInt8] = [], of space: SpaceID, at revision: Int64 = 0,
        created: Int64 = 0, version: Int64 = 0, lease: Int64 = 0
    ) {
        self.space = space
        self.kind = kind
        self.key = key
        self.value = value
        self.revision = revision
        self.created = created
        self.version = version
        self.lease = lease
    }

    /// The put that it has replaced: filled in only for those who have asked, and of families that can tell (see
    /// `Space.replaced`).
    public var previous: Change? {
        get { replaced.first }
        set { replaced = newValue.map { [$0] } ?? [] }
    }

    /// What it counts for in `WatchBatch.bytes`: its keys and values, and a little for the rest.
    public var byteCount: Int {
        let own = 64 + key.count + value.count
        return replaced.isEmpty ? own : own + replaced[0].byteCount
    }
}
