import Coordination

/// What is looked at for an operator beyond what costs nothing.
struct ReportScope: OptionSet, Sendable {
    let rawValue: Int

    /// Each connection by itself.
    static let connections = ReportScope(rawValue: 1)
    /// Who watches what.
    static let watches = ReportScope(rawValue: 2)
    /// What the tree counts of itself.
    static let tree = ReportScope(rawValue: 4)
    /// Each session, with the nodes that go with it.
    static let sessions = ReportScope(rawValue: 8)
    /// How much time each session has left.
    static let expiry = ReportScope(rawValue: 32)
    /// How much room the directories take.
    static let directories = ReportScope(rawValue: 16)
    /// What the node of the cluster's configuration holds.
    static let configuration = ReportScope(rawValue: 64)
}

/// What one event loop says of its clients, or several together.
struct EndpointReport: Sendable {
    var traffic = TrafficRecord()
    var connectionCount = 0
    /// Of these, and how many more are about to be.
    var encryptedCount = 0
    var handshakeCount = 0
    /// Requests that have no answer yet.
    var outstanding = 0
    var watchCount = 0
    var connections: [ConnectionReport] = []
    var watches: [SessionWatches] = []

    mutating func merge(_ other: EndpointReport) {
        traffic.merge(other.traffic)
        connectionCount += other.connectionCount
        encryptedCount += other.encryptedCount
        handshakeCount += other.handshakeCount
        outstanding += other.outstanding
        watchCount += other.watchCount
        connections += other.connections
        watches += other.watches
    }
}

/// The paths of which a session wants to hear, in order.
struct SessionWatches: Sendable {
    var session: SessionID
    var paths: [[UInt8]]
}

struct ConnectionReport: Sendable {
    /// Of the client: `127.0.0.1:44468`, `[::1]:44468`.
    var address: String
    var outstanding: Int
    /// Nil before the client has one.
    var session: SessionID?
    /// Milliseconds.
    var sessionTimeout: Int64
    var isEncrypted: Bool
    var counters: ConnectionCounters

    init(_ connection: ClientConnection) {
        let host = connection.address.contains(":") ? "[\(connection.address)]" : connection.address
        address = "\(host):\(connection.counters.port)"
        outstanding = connection.requests.count
        session = connection.isOpen ? connection.actor.session : nil
        sessionTimeout = connection.sessionTimeout
        isEncrypted = connection.encryption != .none
        counters = connection.counters
    }
}

extension ZooKeeperEndpoint {
    func report(_ scope: ReportScope) -> EndpointReport {
        var report = EndpointReport()
        report.traffic = traffic
        report.connectionCount = connections.count
        for connection in connections.values {
            report.outstanding += connection.requests.count
            report.watchCount += connection.watches.total
            switch connection.encryption {
            case .none: break
            case .begun: report.handshakeCount += 1
            case .done: report.encryptedCount += 1
            }
        }
        if scope.contains(.connections) {
            report.connections = connections.values.sorted { $0.number < $1.number }.map(
                ConnectionReport.init)
        }
        if scope.contains(.watches) {
            for connection in connections.values where !connection.watches.isEmpty {
                let paths = connection.watches.paths.filter { connection.watches[$0]?.isOfNode == true }
                guard !paths.isEmpty else { continue }
                report.watches.append(SessionWatches(session: connection.actor.session, paths: paths))
            }
        }
        return report
    }

    func resetTraffic() { traffic = TrafficRecord() }

    func resetConnections() {
        for connection in connections.values { connection.counters.reset() }
    }
}
