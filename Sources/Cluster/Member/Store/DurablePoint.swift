import Automata

/// When the store is to be made durable: a restart replays the log from the last such point, and the log is
/// trimmed up to it.
///
/// Writes to scattered keys change one page of the index each, until a point has so many that they share
/// pages. So a large store waits longer, at the price of more memory and a longer replay after a crash.
public struct DurablePoint: Sendable {
    /// What the store may hold in memory before it is due. The lower bound is a compromise: a higher one
    /// costs a small server memory, and a lower one costs CPU for writes to scattered keys.
    public static func bytesLimit(storeBytes: Int) -> Int { max(12 << 20, min(storeBytes / 8, 160 << 20)) }
    /// Multiplies `interval` and the limit of entries.
    static func stretch(storeBytes: Int) -> Int { max(1, min(storeBytes / (256 << 20), 6)) }
    public static let interval = TimeSpan.seconds(5)
    /// However fast entries come, the disk is not kept busy with the store alone.
    public static let shortestInterval = TimeSpan.milliseconds(100)

    private var entries = 0
    private var hasNewConfiguration: Bool = false
    private var last: Instant
    private(set) var isUnderWay = false
    /// There was no room for it, and it is tried again then.
    private var retry: Instant?
    /// The largest size of a standby's backlog whose pages the store may still hold. Removed rows keep their pages until the
    /// end of a flush that began after their removal.
    private(set) var retainedBacklogBytes: Int = 0
    private var backlogBytes: Int = 0
    private var peakBacklogBytesSinceBegin: Int = 0

    public init(now: Instant) { last = now }

    public mutating func note(entries: Int) { self.entries += entries }

    /// A member whose WAL is damaged finds its peers in the store, so a configuration does not wait for the interval.
    mutating func noteConfiguration() { hasNewConfiguration = true }

    mutating func note(backlogBytes bytes: Int) {
        backlogBytes = bytes
        peakBacklogBytesSinceBegin = max(peakBacklogBytesSinceBegin, bytes)
        retainedBacklogBytes = max(retainedBacklogBytes, bytes)
    }

    public func isDue(at now: Instant, entryLimit: Int, _ store: StoreReading) -> Bool {
        // What was compacted is removed without any entry, and fills the memory all the same.
        let isLarge =
            store.isBehind
            || store.bytesWrittenSincePoint >= DurablePoint.bytesLimit(storeBytes: store.bytesInUse)
        guard !isUnderWay, entries > 0 || isLarge else { return false }
        let stretch = DurablePoint.stretch(storeBytes: store.bytesInUse)
        if isLarge || hasNewConfiguration || entries / stretch >= entryLimit {
            return last + DurablePoint.shortestInterval < now
        }
        return last + DurablePoint.interval * UInt64(stretch) < now
    }

    public mutating func begin(at now: Instant) {
        isUnderWay = true
        retry = nil
        entries = 0
        hasNewConfiguration = false
        peakBacklogBytesSinceBegin = backlogBytes
        last = now
    }

    public mutating func retry(at time: Instant) { retry = time }

    /// True once, when a point that found no room is to be tried again.
    public mutating func takeRetry(at now: Instant) -> Bool {
        guard let time = retry, time <= now else { return false }
        retry = nil
        return true
    }

    public mutating func end() {
        isUnderWay = false
        retainedBacklogBytes = peakBacklogBytesSinceBegin
        retry = nil
    }
}
