import Coordination
import Synchronization

/// Tells the log what becomes of clients. Anybody can connect, so each kind of trouble gets ten lines in ten seconds, and then
/// one that counts the rest. Any thread.
final class ClientLog: Sendable {
    /// As the line that counts them calls them.
    enum Trouble: String {
        case tooManyConnections = "refused connections"
        case tooLarge = "oversized requests"
        case handshake = "refused handshakes"
        case authentication = "failed authentications"
        case lostConnection = "lost connections"
    }

    private static let linesLimit = 10
    private static let periodMilliseconds: Int64 = 10_000

    private let periods = Mutex([Trouble: (end: Int64, count: Int)]())
    private let notice: @Sendable (String) -> Void

    init(_ notice: @escaping @Sendable (String) -> Void) { self.notice = notice }

    /// - Parameter now: on the clock of `TrafficRecord`.
    func note(_ trouble: Trouble, at now: Int64 = TrafficRecord.clock, _ line: @autoclosure () -> String) {
        let isTold = periods.withLock { periods in
            let period = periods[trouble] ?? (now + Self.periodMilliseconds, 0)
            periods[trouble] = (period.end, period.count + 1)
            return period.count < Self.linesLimit
        }
        if isTold { notice(line()) }
    }

    /// Called now and then.
    func endPeriods(at now: Int64 = TrafficRecord.clock) {
        let ended = periods.withLock { periods in
            defer { periods = periods.filter { $0.value.end > now } }
            return periods.filter { $0.value.end <= now }
        }
        for (trouble, period) in ended where period.count > Self.linesLimit {
            notice(
                "suppressed \(period.count - Self.linesLimit) more messages about \(trouble.rawValue) "
                    + "from ZooKeeper clients")
        }
    }
}

extension ClientConnection {
    /// `what` goes on from the client's address and session.
    func note(_ trouble: ClientLog.Trouble, _ what: @autoclosure () -> String) {
        var session = actor.session
        if case .attaching(let request) = phase { session = request.session ?? session }
        endpoint.server.log.note(
            trouble,
            "ZooKeeper client at \(address):\(counters.port)"
                + (session.rawValue == 0 ? "" : " with session \(session.hexadecimal)")
                + " \(what())")
    }
}
