import NIOCore

extension SocketAddress {
    package var hostAndPort: String {
        guard let host = ipAddress, let port else { return "unix://" + (pathname ?? "") }
        return host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}
