import Glibc
import NIOCore

// Call these on the channel's event loop.
extension Channel {
    /// Whether TCP has timed out waiting for the peer to acknowledge data, and is sending it again.
    package var isRetransmitting: Bool {
        var isRetransmitting: Bool = false
        // On the event loop the future is already complete, so the callback runs at once.
        (self as? any SocketOptionProvider)?.getTCPInfo().assumeIsolated().whenSuccess {
            isRetransmitting = $0.tcpi_retransmits > 0
        }
        return isRetransmitting
    }

    /// Whether the kernel holds output that it has not sent yet, usually because the peer reads slowly.
    private var hasUnsentOutput: Bool {
        // This is `tcpi_notsent_bytes`, which glibc's `tcp_info` lacks.
        let index: Int = 36
        var hasUnsentOutput: Bool = false
        (self as? any SocketOptionProvider)?.unsafeGetSocketOption(
            level: .tcp, name: .init(rawValue: TCP_INFO)
        )
        .assumeIsolated().whenSuccess { (fields: SIMD64<UInt32>) in hasUnsentOutput = fields[index] > 0 }
        return hasUnsentOutput
    }

    private static var pollInterval: TimeAmount { .milliseconds(50) }

    /// Closes the connection when the kernel has sent all its output.
    package func closeOnceSent() {
        guard isActive, hasUnsentOutput else { return close(promise: nil) }
        eventLoop.scheduleTask(in: Self.pollInterval) { self.closeOnceSent() }
    }

    /// Resets the connection if TCP begins to retransmit before it is closed.
    package func resetOnceRetransmitting() {
        guard isActive else { return }
        guard !isRetransmitting else { return reset() }
        eventLoop.scheduleTask(in: Self.pollInterval) { self.resetOnceRetransmitting() }
    }

    /// Makes the kernel give the connection up after one retransmission, even if the socket is closed by then. It does the same
    /// if the peer's receive window stays closed, so a slow reader loses the output that has not been sent.
    package func limitRetransmissions() {
        // Linux checks this limit of 1 ms only after a retransmission timeout.
        try? syncOptions?.setOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: 1)
    }

    /// Closes the connection, and makes the kernel discard what the peer has not acknowledged.
    package func reset() {
        _ = (self as? any SocketOptionProvider)?.setSoLinger(linger(l_onoff: 1, l_linger: 0))
        // The meter is in front of TLS, whose shutdown would wait for the peer.
        guard let first = try? pipeline.syncOperations.context(handlerType: ConnectionMeter.self) else {
            return close(promise: nil)
        }
        first.close(promise: nil)
    }
}
