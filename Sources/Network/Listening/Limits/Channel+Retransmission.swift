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

    /// Makes the kernel end the connection once it is retransmitting, even after the socket has been closed. It also ends it if
    /// the peer's receive window stays closed for as long.
    package func resetOnRetransmission() {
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
