import Coordination
import Endpoints
import NIOCore

// What follows for the clients when the process loses its quorum, and when it has one again.
extension ZooKeeperServer {
    /// Disconnects the clients whose sessions this member cannot confirm, and those of a cluster that hands over to its standby.
    /// Begins to serve reads alone whenever there is no quorum, if the operator wants that.
    package func lookAfterQuorum(on eventLoop: any EventLoop) {
        let interval: TimeAmount = QuorumMonitor.tickInterval
        keep(
            eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { [self] _ in
                for endpoint in allEndpoints { endpoint.eventLoop.execute { endpoint.checkQuorum() } }
                if settings.servesReadsAlone { lookAtQuorum(at: TrafficRecord.clock) }
                guard service.status.isReadOnly(.tree), isMigrating else { return }
                for endpoint in allEndpoints {
                    endpoint.eventLoop.execute {
                        if self.isMigrating { endpoint.endConnections(readOnly: false) }
                    }
                }
            })
    }

    /// Another cluster keeps the sessions. Clients are disconnected, as during an election, so that they try the next server.
    var isMigrating: Bool { (try? service.read { try MigrationState.isReadOnly(.tree, in: $0) }) ?? false }

    /// `now`: milliseconds, on the clock of `TrafficRecord`.
    func lookAtQuorum(at now: Int64) {
        let status = service.status
        let turn = readOnlyMode.withLock {
            $0.look(hasLeader: status.leaderID != 0, hasState: status.appliedSlot > 0, at: now)
        }
        guard turn != nil || isReadOnly else { return }
        for endpoint in allEndpoints {
            endpoint.eventLoop.execute {
                // Clients find another server then, or this one as it is now.
                if turn != nil { endpoint.endConnections(readOnly: turn == .ended) }
                endpoint.endSilentReaders(at: now)
            }
        }
    }

    /// Whether reads are all that is served now.
    var isReadOnly: Bool { settings.servesReadsAlone && readOnlyMode.withLock { $0.isOn } }

    /// Whether anybody is served now.
    var isServing: Bool { service.status.leaderID != 0 || isReadOnly }

    /// A session that no quorum has opened: those that one opens are counted from 1.
    func drawPassingSession() -> SessionID { SessionID(1 << 62 | Int64.random(in: 1..<(1 << 62))) }
}

extension ZooKeeperEndpoint {
    /// Ends those that were made while only reads were served, or all others that have a session or ask for one.
    func endConnections(readOnly: Bool) {
        for connection in Array(connections.values) where connection.isReadOnly == readOnly {
            switch connection.phase {
            case .attaching, .open: connection.end()
            case .connecting, .held, .reporting, .ended: break
            }
        }
        flush()
    }

    func endSilentReaders(at now: Int64) {
        for connection in Array(connections.values) where connection.isReadOnly {
            connection.endIfSilent(at: now)
        }
    }
}
