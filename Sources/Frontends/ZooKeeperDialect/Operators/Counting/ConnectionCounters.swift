import Coordination

/// What an operator is told of a connection.
struct ConnectionCounters: Sendable {
    /// Of the client.
    var port = 0
    /// Milliseconds since 1970.
    var established: Int64 = 0
    var received: Int64 = 0
    var sent: Int64 = 0
    /// The latest revision that the client was told of.
    var lastRevision: Int64 = 0
    /// When the client was last heard, and when it last had an answer, on the clock of `TrafficRecord`.
    var lastHeard: Int64 = 0
    var lastAnswer: Int64 = 0
    /// The request that was answered last; the opening of the session before the first, nil after the numbers were set
    /// back.
    var lastOpcode: Int32? = Self.sessionOpening
    var lastXid: Int32 = 0
    var lastLatency: Int64 = 0
    var leastLatency: Int64 = 0
    var mostLatency: Int64 = 0
    private var latencySum: Int64 = 0
    private var answers: Int64 = 0

    /// Apache's number for it, which no client sends.
    static let sessionOpening: Int32 = -10

    init() {}

    init(port: Int, established: Int64) {
        self.port = port
        self.established = established
    }

    var averageLatency: Int64 { answers == 0 ? 0 : latencySum / answers }

    mutating func noteAnswer(_ xid: Int32, _ origin: RequestOrigin, at now: Int64) {
        let latency = max(0, now - origin.arrival)
        lastXid = xid
        lastOpcode = origin.opcode
        lastAnswer = now
        lastLatency = latency
        leastLatency = answers == 0 ? latency : min(leastLatency, latency)
        mostLatency = max(mostLatency, latency)
        latencySum += latency
        answers += 1
    }

    /// Counts from now on; what the connection is stays, and what its client was told.
    mutating func reset() {
        var fresh = ConnectionCounters(port: port, established: established)
        (fresh.lastRevision, fresh.lastHeard) = (lastRevision, lastHeard)
        (fresh.lastOpcode, fresh.lastXid) = (nil, -1)
        self = fresh
    }
}

// What the connection notes on its way.
extension ClientConnection {
    func origin(_ header: RequestHeader) -> RequestOrigin {
        RequestOrigin(opcode: header.opcode, arrival: endpoint.traffic.now)
    }

    func noteArrival(bytes: Int) {
        counters.received += 1
        counters.lastHeard = endpoint.traffic.now
        endpoint.traffic.received += 1
        endpoint.traffic.receivedBytes += Int64(4 + bytes)
    }

    func noteSent(bytes: Int) {
        counters.sent += 1
        endpoint.traffic.sent += 1
        endpoint.traffic.sentBytes += Int64(bytes)
        endpoint.traffic.noteAnswer(bytes: bytes)
    }

    func noteAnswer(to item: RequestQueue.Item) {
        let now = endpoint.traffic.now
        counters.noteAnswer(item.xid, item.origin, at: now)
        switch item.state {
        case .answered(.refused(.authenticationFailed), _), .answered(.tokenRefused, _):
            endpoint.traffic.failedAuthentications += 1
            note(
                .authentication,
                "was disconnected: authentication failed" + (authenticationFailure.map { ": " + $0 } ?? ""))
        case .answered(.refused(.sessionClosedForWantOfSASL), _):
            note(.authentication, "was disconnected: it did not authenticate with a required scheme")
        default: break
        }
        if Opcode(rawValue: item.origin.opcode)?.isChange == true {
            endpoint.traffic.changes.add(now - item.origin.arrival)
        } else {
            endpoint.traffic.reads.add(now - item.origin.arrival)
        }
    }
}
