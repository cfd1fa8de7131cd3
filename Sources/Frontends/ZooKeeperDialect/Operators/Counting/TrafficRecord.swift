import Coordination
import NIOCore

/// What the connections of an event loop have said and heard since an operator set the numbers back.
struct TrafficRecord: Sendable {
    /// Milliseconds on a clock that only goes on. It is read once for what arrives together, so that a request costs no
    /// look at it.
    private(set) var now = Self.clock
    var received: Int64 = 0
    var sent: Int64 = 0
    var receivedBytes: Int64 = 0
    var sentBytes: Int64 = 0
    /// Bytes of an answer; -1 before the first.
    var lastAnswerBytes = -1
    var leastAnswerBytes = -1
    var mostAnswerBytes = -1
    /// Of what changes the tree or the sessions, and of everything else.
    var changes = LatencyRecord()
    var reads = LatencyRecord()
    var failedAuthentications: Int64 = 0
    /// Connections that ended before they were encrypted.
    var failedHandshakes: Int64 = 0
    /// Connections that ended while their session went on, that never asked for one, and whose request was too large.
    var lostConnections: Int64 = 0
    var silentStrangers: Int64 = 0
    var largeRequests: Int64 = 0

    static var clock: Int64 { Int64(NIODeadline.now().uptimeNanoseconds / 1_000_000) }

    mutating func readClock() { now = Self.clock }

    mutating func noteAnswer(bytes: Int) {
        lastAnswerBytes = bytes
        leastAnswerBytes = leastAnswerBytes < 0 ? bytes : min(leastAnswerBytes, bytes)
        mostAnswerBytes = max(mostAnswerBytes, bytes)
    }

    /// The other is that of another event loop.
    mutating func merge(_ other: TrafficRecord) {
        received += other.received
        sent += other.sent
        receivedBytes += other.receivedBytes
        sentBytes += other.sentBytes
        failedAuthentications += other.failedAuthentications
        failedHandshakes += other.failedHandshakes
        lostConnections += other.lostConnections
        silentStrangers += other.silentStrangers
        largeRequests += other.largeRequests
        changes.merge(other.changes)
        reads.merge(other.reads)
        guard other.lastAnswerBytes >= 0 else { return }
        lastAnswerBytes = other.lastAnswerBytes
        leastAnswerBytes =
            leastAnswerBytes < 0 ? other.leastAnswerBytes : min(leastAnswerBytes, other.leastAnswerBytes)
        mostAnswerBytes = max(mostAnswerBytes, other.mostAnswerBytes)
    }

    var latency: LatencyRecord {
        var all = reads
        all.merge(changes)
        return all
    }
}

/// What is remembered of a request until it is answered.
struct RequestOrigin {
    let opcode: Int32
    /// On the clock of `TrafficRecord`.
    let arrival: Int64
}
