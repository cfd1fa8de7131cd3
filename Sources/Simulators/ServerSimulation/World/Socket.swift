import Automata
import Glibc

/// One end of a TCP connection. What it sends arrives in order, and is retransmitted with a backoff while the path is cut.
/// As on Linux, the first repetition is a tail loss probe, which TCP_INFO does not report. After the retransmissions that
/// follow it, nothing more arrives until the peer can acknowledge them.
@Simulated final class Socket {
    enum Segment {
        case connected(as: UInt64)
        case data([UInt8])
        case consumed(UInt64)
        case end
        case failed(errno: Int32)
    }

    private static let firstBackoff: TimeSpan = .milliseconds(200)

    let machine: Machine
    var onSegment: @Simulated (Segment) -> Void = { _ in }
    var onRetransmitting: @Simulated (Bool) -> Void = { _ in }
    /// TCP_USER_TIMEOUT.
    var timeout: TimeSpan = .seconds(900)
    private(set) var isClosed: Bool = false
    /// When the peer sent the segment that arrived last.
    private(set) var lastDeparture: Instant = .zero
    private var peer: Socket?
    private var hasFailed: Bool = false
    private var hasInputEnded: Bool = false
    private var isReleased: Bool = false
    private var retransmits: Bool = true
    private var awaitsAcknowledgment: Bool = false
    private var isRetransmitting: Bool = false {
        didSet { if isRetransmitting != oldValue, !isClosed { onRetransmitting(isRetransmitting) } }
    }
    private var unsent: [(segment: Segment, departure: Instant, arrival: Instant)] = []

    init(on machine: Machine) { self.machine = machine }

    /// The other end has failed without sending anything that would tell this one.
    var isHalfOpen: Bool { !isClosed && peer?.hasFailed == true }

    /// Whether the process at the other end has closed its descriptor, or has exited.
    var isPeerReleased: Bool { peer?.isReleased == true }

    var leadsToOtherMachine: Bool { !isClosed && peer != nil && peer?.machine !== machine }

    func pair(with other: Socket) { (peer, other.peer) = (other, self) }

    func send(_ segment: Segment) {
        if case .data(let bytes) = segment, bytes.count > 1, World.oneIn(50) {
            let cut: Int = World.random.number(in: 1...bytes.count - 1)
            send(.data(Array(bytes[..<cut])))
            return send(.data(Array(bytes[cut...])))
        }
        guard let peer else { return }
        let extra: TimeSpan =
            peer.machine === machine ? .zero : min(machine.extraLatency, peer.machine.extraLatency)
        unsent.append((segment, World.now, Network.arrival() + extra))
        if unsent.count == 1 { scheduleNext() }
    }

    /// Without power, the peer learns nothing until it sends to the restarted machine.
    func close(resets: Bool = false) {
        isReleased = true
        guard !isClosed else { return }
        (isClosed, retransmits) = (true, machine.hasPower)
        if machine.hasPower { send(resets ? .failed(errno: ECONNRESET) : .end) }
    }

    /// Closes with SO_LINGER at zero. A peer that has missed data ignores the reset, which is not sent again.
    func abort() {
        guard isRetransmitting, !isClosed else { return close(resets: true) }
        (isReleased, isClosed, unsent) = (true, true, [])
    }

    func fail(_ errno: Int32) { receive(.failed(errno: errno)) }

    /// TCP keepalive: a peer that has forgotten the connection answers with a reset. Lost probes never time out here.
    func keepAlive(every interval: TimeSpan) {
        World.schedule(at: World.now + interval) { [self] in
            guard !isClosed, !hasInputEnded else { return }
            guard let peer, peer.isClosed, peer.unsent.isEmpty, machine.reaches(peer.machine),
                peer.machine.reaches(machine)
            else { return keepAlive(every: interval) }
            fail(ECONNRESET)
        }
    }

    private func scheduleNext() {
        guard let arrival: Instant = unsent.first?.arrival else { return }
        World.schedule(at: arrival) { self.transmit(losses: 0) }
    }

    private func transmit(losses: UInt64) {
        guard let peer, let (segment, departure, arrival) = unsent.first else { return }
        let canBeAcknowledged: Bool = peer.machine.reaches(machine)
        // Linux applies the timeout only after the probe and one retransmission.
        let deadline: Instant = arrival + max(timeout, Self.firstBackoff * 2)
        if losses > 1 { isRetransmitting = true }
        if machine.reaches(peer.machine), canBeAcknowledged || !awaitsAcknowledgment {
            awaitsAcknowledgment = isRetransmitting && !canBeAcknowledged
            isRetransmitting = awaitsAcknowledgment
            peer.onAcknowledged()
            unsent.removeFirst()
            scheduleNext()
            peer.lastDeparture = departure
            peer.receive(segment)
        } else if retransmits, World.now < deadline {
            let backoff: TimeSpan = Self.firstBackoff * (1 << (max(losses, 1) - 1))
            World.schedule(at: min(World.now + backoff, deadline)) { self.transmit(losses: losses + 1) }
        } else {
            unsent = []
            fail(ETIMEDOUT)
        }
    }

    /// Every segment from the peer acknowledges what it has received.
    private func onAcknowledged() {
        if awaitsAcknowledgment { (awaitsAcknowledgment, isRetransmitting) = (false, false) }
    }

    private func receive(_ segment: Segment) {
        switch segment {
        case .data where isClosed, .connected where isClosed:
            retransmits = true
            send(.failed(errno: ECONNRESET))
        case _ where isClosed: break
        case .failed:
            (isClosed, hasFailed) = (true, true)
            onSegment(segment)
        case .end:
            hasInputEnded = true
            onSegment(segment)
        default: onSegment(segment)
        }
    }
}
