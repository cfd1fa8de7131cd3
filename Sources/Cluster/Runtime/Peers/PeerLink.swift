import Automata
import Coordination
import NIOCore
import PeerLinks
import Synchronization

/// This process's sending side towards one member: two connections, so that the pulse, elections and answers never
/// wait behind entries.
///
///     urgent   everything that is small: heartbeats, elections, answers
///     bulk     what carries entries: phase 2a and catch-up, promises with entries, forwarded proposals; and behind
///              them what is known to be chosen
///
/// Messages of one connection arrive in order, and between the two in any, as the protocol allows.
final class PeerLink: @unchecked Sendable {
    let peer: ProcessID
    private let urgent: PeerConnection
    private let bulk: PeerConnection
    private let standing: Standing
    /// As the system measures them, once a second.
    let roundTrips = Histogram(from: 0.0001, doublings: 15)
    /// Limits the probes that others can make this member send to one at a time; see `IdentityProbe`.
    let isCheckingForDuplicate = Atomic(false)

    /// What the two connections have told.
    private final class Standing: Sendable {
        private struct State {
            var wasConnected = false
            var hasBeenConnected = false
            /// Why each address has failed last, since there was a connection.
            var reasons: [String: String] = [:]
        }
        private let state = Mutex(State())
        private let peer: ProcessID
        private let instruments: Instruments
        private let report: Reporter

        init(_ peer: ProcessID, _ instruments: Instruments, _ report: Reporter) {
            self.peer = peer
            self.instruments = instruments
            self.report = report
        }

        var failure: String? { state.withLock { $0.reasons.min { $0.key < $1.key }?.value } }

        /// Of the urgent connection; the other one shares its fate, and has nothing to add but how it ended.
        func onChanged(_ isConnected: Bool, _ address: String, _ reason: String) {
            let (isNews, isFirst, counts) = state.withLock { state -> (Bool, Bool, Int) in
                let counts = (isConnected ? 1 : 0) - (state.wasConnected ? 1 : 0)
                let isNews = isConnected || reason != state.reasons[address]
                let isFirst = !state.hasBeenConnected
                state.wasConnected = isConnected
                state.hasBeenConnected = state.hasBeenConnected || isConnected
                if isConnected { state.reasons = [:] } else { state.reasons[address] = reason }
                return (isNews, isFirst, counts)
            }
            if counts != 0 { instruments.activePeers.add(counts) }
            guard isNews else { return }
            if isConnected {
                let again: LogLine = isFirst ? "" : " again"
                let line: LogLine =
                    "connected to \(member: peer, as: "remote-member-id") at \(address, as: "remote-addr")"
                // Scripts of container images wait for these words after a restart.
                let event = "established TCP streaming connection with remote peer"
                report(.info, (line + again).with("event", .text(event)))
            } else {
                report(
                    .warning,
                    "no connection to \(member: peer, as: "remote-member-id") at "
                        + "\(address, as: "remote-addr"): \(reason, as: "error")")
            }
        }
    }

    /// The host is told when `isConnected` may be another, and when the peer was connected and its machine says that nobody
    /// listens there any more. The link holds the network until that lets go of it.
    init(peer: ProcessID, urls: [PeerURL], greeting: PeerGreeting, in network: PeerNetwork) {
        self.peer = peer
        let (host, report) = (network.host, network.report)
        let standing = Standing(peer, network.instruments, report)
        self.standing = standing
        func connection(
            _ purpose: PeerGreeting.Purpose, foundAbsent: @escaping @Sendable () -> Void = {},
            _ changed: @escaping PeerConnection.Changed
        ) -> PeerConnection {
            var greeting = greeting
            greeting.purpose = purpose
            return PeerConnection(
                urls: urls, greeting: greeting, in: network,
                queueLimitBytes: purpose == .bulk ? 2 * network.frameLimit + (16 << 20) : 4 << 20,
                changed: { isConnected, address, reason in
                    if isConnected { host.send(.connected(peer)) }
                    changed(isConnected, address, reason)
                }, foundAbsent: foundAbsent)
        }
        urgent = connection(
            .messages, foundAbsent: { host.send(.absent(peer)) },
            {
                standing.onChanged($0, $1, $2)
                host.send(.linksChanged)
            })
        bulk = connection(.bulk) { isConnected, address, reason in
            host.send(.linksChanged)
            guard !isConnected else { return }
            report(
                .debug,
                "no replication connection to \(member: peer, as: "remote-member-id") at "
                    + "\(address, as: "remote-addr"): \(reason, as: "error")")
        }
    }

    private var both: [PeerConnection] { [urgent, bulk] }

    func start() { for connection in both { connection.start() } }
    func use(urls: [PeerURL]) { for connection in both { connection.use(urls: urls) } }

    /// Whether the peer was last reached by a reverse connection. Any thread.
    var isReversed: Bool { both.contains { if case .callBack? = $0.route { true } else { false } } }

    func replaceReverseConnections(with url: PeerURL) {
        for connection in both { connection.replaceReverseConnection(with: url) }
    }

    /// The peer has just been heard on a connection of its own. Any thread.
    func peerIsThere() { for connection in both { connection.peerIsThere() } }

    /// Whether messages of both kinds have somewhere to go at this moment. Any thread.
    var isConnected: Bool { urgent.isConnected && bulk.isConnected }

    /// The peer's handshake response when it was last reached; nil before. Any thread.
    var welcome: PeerGreetingAnswer? { urgent.welcome }

    /// How the peer was last reached; nil before. Any thread.
    var route: PeerRoute? { urgent.route }

    /// Why the latest attempt to connect has failed; nil while the peer is connected. Any thread.
    var failure: String? { standing.failure }

    /// See `MemberHealth.disclaimsVote`. Any thread.
    var disclaimsVote: Bool { urgent.peerDisclaimsVote.load(ordering: .relaxed) }

    /// A connection outlasts a frozen peer for a while, so only a new heartbeat shows that the peer runs.
    func awaitHeartbeat(within limit: TimeSpan) async -> Bool {
        let (before, deadline): (Int, Instant) = (urgent.heartbeats.value, MonotonicClock.now() + limit)
        while isConnected, MonotonicClock.now() < deadline {
            if urgent.heartbeats.value != before { return true }
            do { try await Task.sleep(for: .milliseconds(20)) } catch { break }
        }
        return false
    }

    func measureRoundTrip() { urgent.measureRoundTrip(roundTrips) }

    // MARK: sending, any thread

    func connection(isBulk: Bool) -> PeerConnection { isBulk ? bulk : urgent }

    /// Frames that found no connection or no room since the last call.
    func takeDropped() -> UInt64 { urgent.takeDropped() + bulk.takeDropped() }

    /// Sends what is queued and closes. Any thread.
    func close() { for connection in both { connection.close() } }
}
