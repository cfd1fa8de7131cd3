import Glibc

/// Opens gRPC connections, and serves all of them on the calling thread.
final class ConnectionSet {
    private let host: String
    private var connections: [GRPCConnection] = []
    private var descriptors: [pollfd] = []

    init(host: String) { self.host = host }

    var isReady: Bool { connections.allSatisfy(\.isReady) }

    func connect(port: Int) throws(Failure) -> GRPCConnection {
        let connection = try GRPCConnection(host: host, port: port)
        connections.append(connection)
        descriptors.append(pollfd(fd: connection.descriptor, events: 0, revents: 0))
        return connection
    }

    /// Sends the pending output with one write for each connection, then waits for input and handles it.
    func poll(timeoutMilliseconds: Int) throws {
        for (index, connection) in connections.enumerated() {
            try connection.flush()
            descriptors[index].events = Int16(POLLIN) | (connection.hasOutput ? Int16(POLLOUT) : 0)
        }
        let ready = Glibc.poll(&descriptors, nfds_t(descriptors.count), Int32(timeoutMilliseconds))
        if ready < 0, errno != EINTR { throw Failure("poll: \(String(cString: strerror(errno)))") }
        guard ready > 0 else { return }
        for index in connections.indices where descriptors[index].revents & ~Int16(POLLOUT) != 0 {
            try connections[index].receive()
        }
    }
}
