import Coordination
import Endpoints
import NIOCore

/// The state of a query that may wait for a change, and the decision whether it does. `QueryRunner` does its I/O.
///
/// A started query either reads or waits, and `watcher` is set exactly while it waits. It has one timer for all its waits.
/// Once the timer has fired, the next finding is the response. Only the event loop uses this state.
struct BlockingQuery {
    /// May be called several times, and on another thread.
    typealias Read = @Sendable (SeenCatalog, WorkAllowance?) throws -> Finding

    enum Step {
        /// The finding is the response, and the client is told this index.
        case respond(index: Int64)
        /// The response is due, but the finding has no body.
        case readAgain
        case wait
    }

    /// Nil until the query starts.
    private(set) var options: ReadOptions?
    /// Nil until the query starts, and after it has ended.
    private(set) var read: Read?
    /// Finds the indexes of `read` without its body, for a query that can do that cheaply.
    var readIndexes: ((SeenCatalog) throws -> Finding)?
    var sharedRead: SharedRead?
    var watcher: WatcherID?
    var timer: Scheduled<Void>?
    var awaitsLinearizableRead: Bool = false
    /// Whether the wait is over, so that the client gets a response in any case.
    private(set) var hasWaited: Bool = false
    /// The index of the first finding that made the query wait.
    private var firstIndex: Int64?

    /// The index that the client knows, or 0 if the query does not block.
    var index: UInt64 { options?.index ?? 0 }
    var isBlocking: Bool { index > 0 }
    var hasBegunWaiting: Bool { firstIndex != nil }
    /// Whether the query waits for a quorum, or waits for a change and is not `stale`.
    var dependsOnQuorum: Bool { awaitsLinearizableRead || watcher != nil && options?.isStale == false }

    mutating func start(_ read: @escaping Read, _ options: ReadOptions) {
        (self.read, self.options) = (read, options)
    }

    mutating func onFinding(_ finding: Finding) -> Step {
        let isNew: Bool = index == 0 || finding.isNewer(than: index)
        if isNew || hasWaited {
            guard finding.hasBody else { return .readAgain }
            return .respond(index: isNew ? finding.index : firstIndex ?? finding.index)
        }
        firstIndex = firstIndex ?? finding.index
        return .wait
    }

    /// Returns the watcher to cancel, or nil if the query is reading already.
    mutating func endWait() -> WatcherID? {
        hasWaited = true
        return watcher.take()
    }

    /// Returns the watcher to cancel, if there is one.
    mutating func end() -> WatcherID? {
        read = nil
        return watcher.take()
    }
}
