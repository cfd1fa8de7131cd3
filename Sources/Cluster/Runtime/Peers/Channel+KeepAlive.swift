import Glibc
import NIOCore

extension Channel {
    /// Turns on TCP keepalive, for a connection that may wait a long time for a response.
    ///
    /// A machine that loses power closes no connection. With probes, the wait ends within 5 s of its restart, or after
    /// about a minute without an answer.
    package func enableKeepAlive() {
        // These fail only on a closed connection, which its handlers report.
        _ = setOption(.socketOption(.so_keepalive), value: 1)
        _ = setOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: 5)
        _ = setOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: 5)
        _ = setOption(.tcpOption(.init(rawValue: TCP_KEEPCNT)), value: 12)
    }
}
