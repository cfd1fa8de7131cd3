import Coordination

/// What the watchers of a process are told: these things have happened.
public enum WatchInput: Sendable {
    /// A port, by its number, which no other port of the process has had. `head` is the revision that is applied: what
    /// is applied after it is told of, or missed, once it comes.
    case requested([WatchRequest], port: UInt64, head: Int64)
    case portClosed(UInt64)
    case applied(AppliedEvents)
    /// What was applied up to this revision and not told of stands in the store.
    case missed(through: Int64)
    /// What came of `.readPrevious`: the input that follows it. Empty when it cannot be read.
    case previousRead([Change?])
    /// What came of `WatchHub.nextSlice`.
    case historyRead(HistorySlice)
}

/// What a port asks for; see `ServicePort`.
public enum WatchRequest: Sendable {
    case watch(WatchSpecification, WatcherID)
    case cancel(WatcherID)
    case consumed(bytes: Int, WatcherID)
    /// Answered by `.progress` at once, or never.
    case progress([WatcherID], token: UInt64)
    /// Answered by `.progress` when these have been delivered everything up to the revision, or have ended.
    case toldUpTo(Int64, [WatcherID], token: UInt64)
}

/// What the watchers of a process want of their host, in order.
public enum WatchOutput: Sendable {
    /// Deliveries to one port keep their order.
    case deliver(ServiceDelivery, port: UInt64)
    /// What the events of the batch in hand have replaced is to be read from the store, and told before anything else.
    case readPrevious(PreviousVersions)
}

/// The events of one applied batch, of all revisions after `after` up to `through`, in order.
public struct AppliedEvents: Sendable {
    public var after: Int64
    public var through: Int64
    public var events: [Change]

    public init(after: Int64, through: Int64, events: [Change]) {
        self.after = after
        self.through = through
        self.events = events
    }

    /// What watchers are told of a batch. If it leaves events out, they read those revisions from history.
    ///
    /// That is also how a watcher learns of a recovery that came after its registration. If it resumes after writes that were
    /// lost, it is told there that its revision is compacted.
    package init(_ consequences: Consequences, after: Int64, through: Int64) {
        if consequences.omitsChanges || consequences.hasJumped {
            self.init(after: through, through: through, events: [])
        } else {
            self.init(after: after, through: through, events: consequences.changes)
        }
    }
}
