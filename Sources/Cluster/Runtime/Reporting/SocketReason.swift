import Glibc
import NIOCore
import NIOPosix

/// An address as operators write it.
func shown(_ address: SocketAddress) -> String {
    guard let host = address.ipAddress, let port = address.port else {
        return address.pathname ?? "\(address)"
    }
    return host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
}

/// Whether the machine at the other end has answered that nobody listens there.
func isRefusal(_ error: any Error) -> Bool {
    switch error {
    case let error as NIOConnectionError:
        !error.connectionErrors.isEmpty && error.connectionErrors.allSatisfy { isRefusal($0.error) }
    case let error as IOError: error.errnoCode == ECONNREFUSED
    default: false
    }
}

/// What an operator is told about a socket that failed: the reason in the system's words, without the types that
/// carried it here.
package func reason(of error: any Error) -> String {
    switch error {
    case let error as NIOConnectionError:
        if let failure = error.connectionErrors.first {
            return error.connectionErrors.dropFirst().reduce(into: reason(of: failure.error)) { text, next in
                let other = reason(of: next.error)
                if !text.contains(other) { text += ", \(other)" }
            }
        }
        if error.dnsAError != nil || error.dnsAAAAError != nil { return "\(error.host) cannot be resolved" }
        return "the host has no IP address"
    case let error as IOError: return String(cString: strerror(error.errnoCode))
    case ChannelError.connectTimeout(let time):
        return "the connection timed out after \(time.nanoseconds / 1_000_000) ms"
    default: return "\(error)"
    }
}
