import Synchronization

/// Where connections find what serves them once there is something.
final class ServerSlot<Server: Sendable>: Sendable {
    private let state = Mutex<Server?>(nil)

    func open(_ server: Server) { state.withLock { $0 = server } }

    var serverIfOpen: Server? { state.withLock { $0 } }

    var server: Server {
        guard let server = serverIfOpen else {
            preconditionFailure("a connection was accepted before there was anything to serve it")
        }
        return server
    }
}
