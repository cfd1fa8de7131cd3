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
