import Glibc
import NIOCore

extension ServerURL {
    /// To listen on. `localhost` is the loopback address of the older kind, as etcd has it. What an ended server has left of
    /// its socket is taken away.
    package var address: SocketAddress {
        get throws {
            guard let socketPath else {
                return try SocketAddress(
                    ipAddress: host == "localhost" ? "127.0.0.1" : host, port: Int(port))
            }
            let address = try SocketAddress(unixDomainSocketPath: socketPath)
            if Self.isAbandonedSocket(socketPath) { unlink(socketPath) }
            return address
        }
    }

    /// A socket on which nobody listens.
    private static func isAbandonedSocket(_ path: String) -> Bool {
        var status = stat()
        guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFSOCK else { return false }
        return UnixSocket.connect(.stream, to: path).map { Glibc.close($0) } == nil && errno == ECONNREFUSED
    }
}
