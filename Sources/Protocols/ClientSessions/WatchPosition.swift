/// How far a watch has come, so that it goes on at any member without a gap and without a repetition.
package struct WatchPosition: Hashable, Sendable {
    /// The first revision that the watcher has not had; 0 until a server has said when "now" is.
    package private(set) var next: Int64

    package init(from revision: Int64) { next = revision }

    /// A server has started the watch while its store was at `revision`. That says nothing of events which it has yet to send.
    package mutating func started(at revision: Int64) {
        if next == 0 { next = revision + 1 }
    }

    /// The server has sent everything up to `revision`. A member that lags may name an earlier one.
    package mutating func progressed(to revision: Int64) { next = max(next, revision + 1) }

    /// Takes the events of whole revisions, in order, and removes those that the watcher has had.
    package mutating func admit<Event>(_ events: inout [Event], revision: (Event) -> Int64) {
        events.removeFirst(events.prefix { revision($0) < next }.count)
        if let last = events.last { next = revision(last) + 1 }
    }
}
