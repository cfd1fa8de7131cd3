import HTTP
import NIOCore
import TextForms

/// How a client wants to read.
struct ReadOptions {
    /// What this process has applied, whoever leads.
    private(set) var isStale = false
    /// The answer waits until there is something newer than this; 0 where it does not.
    private(set) var index: UInt64 = 0
    private(set) var wait = Self.usualWait

    private static let usualWait = TimeAmount.minutes(5)
    private static let longestWait = TimeAmount.minutes(10)

    init(_ query: QueryParameters) throws(ConsulFault) {
        if let text = query.values("index").first, !text.isEmpty {
            guard let index = UInt64(text) else { throw ConsulFault(.badRequest, "Invalid index") }
            self.index = index
        }
        if let text = query.values("wait").first, !text.isEmpty {
            guard let span = GoDuration.nanoseconds(text) else {
                throw ConsulFault(.badRequest, "Invalid wait time")
            }
            if span > 0 { wait = min(.nanoseconds(span), Self.longestWait) }
        }
        if let text = query.values("max_stale").first, GoDuration.nanoseconds(text) == nil {
            throw ConsulFault(.badRequest, "Invalid max_stale value \"\(text)\"")
        }
        isStale = query.contains("stale")
        if isStale, query.contains("consistent") {
            throw ConsulFault(
                .badRequest, "Cannot specify ?stale with ?consistent, conflicting semantics.")
        }
        if query.contains("cached"), query.contains("consistent") {
            throw ConsulFault(.badRequest, "Cannot specify ?cached with ?consistent, conflicting semantics.")
        }
    }

    /// Whatever the client has said.
    mutating func readHere(beyond index: UInt64) { (isStale, self.index) = (true, index) }

    /// With a little by chance, so that clients who have begun together do not come back together.
    var waitWithChance: TimeAmount {
        wait + .nanoseconds(Int64.random(in: 0...max(1, wait.nanoseconds / 16)))
    }
}
