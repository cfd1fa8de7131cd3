import Glibc
import NIOCore

/// What the kernel holds of a connection's output.
package struct KernelOutput {
    /// Usually because the peer reads slowly.
    package var hasUnsent: Bool = false
    package var hasUnacknowledged: Bool = false
}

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

    package var kernelOutput: KernelOutput {
        // These are `tcpi_unacked` and `tcpi_notsent_bytes`, of which glibc's `tcp_info` lacks the second.
        let (unacknowledged, unsent): (Int, Int) = (6, 36)
        var output = KernelOutput()
        (self as? any SocketOptionProvider)?.unsafeGetSocketOption(
            level: .tcp, name: .init(rawValue: TCP_INFO)
        )
        .assumeIsolated().whenSuccess { (fields: SIMD64<UInt32>) in
            output = KernelOutput(
                hasUnsent: fields[unsent] > 0, hasUnacknowledged: fields[unacknowledged] > 0)
        }
        return output
    }

    /// Closes the connection when the kernel has sent all its output.
    package func closeOnceSent() {
        guard isActive, kernelOutput.hasUnsent else { return close(promise: nil) }
        eventLoop.scheduleTask(in: .milliseconds(50)) { self.closeOnceSent() }
    }

    /// Makes the kernel give the connection up when it has retransmitted for this long, even if the process is frozen or has
    /// closed the socket. It does the same if the peer's receive window stays closed. With 0 there is no such limit.
    package func limitRetransmissions(milliseconds: Int) {
        try? syncOptions?.setOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: milliseconds)
    }

    /// The kernel takes no further output while it holds this much that it has not sent. The channel is unwritable once it holds
    /// half as much itself.
    package func limitUnsentOutput(bytes: Int) {
        try? syncOptions?.setOption(.writeBufferWaterMark, value: .init(low: bytes / 4, high: bytes / 2))
        try? syncOptions?.setOption(.tcpOption(.init(rawValue: TCP_NOTSENT_LOWAT)), value: bytes)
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
