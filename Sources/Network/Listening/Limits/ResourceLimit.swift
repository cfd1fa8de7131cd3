/// One of the limits that all listeners of a process share. The raw value is the name of its flag, and the
/// label of its metrics.
package enum ResourceLimit: String, CaseIterable, Sendable {
    case connections = "max-connections"
    case connectionsPerAddress = "max-connections-per-address"
    case peerConnections = "max-peer-connections"
    case bufferedBytes = "max-buffered-bytes"
    case requestReadTimeout = "request-read-timeout"
    case dnsQueries = "max-dns-queries"
    case recursorQueries = "max-dns-recursor-queries"

    /// The cause of a refusal, for the client and for the log.
    package var cause: String {
        switch self {
        case .connections: "the server has too many client connections"
        case .connectionsPerAddress: "this address has too many connections to this listener"
        case .peerConnections: "the peer port has too many connections"
        case .bufferedBytes: "too many bytes of requests and unread responses are buffered"
        case .requestReadTimeout: "the request did not arrive in time"
        case .dnsQueries: "too many DNS queries are in progress"
        case .recursorQueries: "too many forwarded DNS queries are in progress"
        }
    }

    /// The cause together with the flag that an operator can raise.
    package var message: String { "\(cause) (see --\(rawValue))" }
}
