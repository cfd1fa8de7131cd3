import ConsulDialect
import Glibc
import Listening
import NIOCore
import NIOPosix
import Synchronization

/// Connects a server's own agent to that server through socket pairs, so that it needs no listener.
package final class OwnServerLink: ServerLink {
    private struct Target: Sendable {
        let listener: ClientListener
        let header: (name: String, value: String)
    }

    private final class Slot: Sendable {
        let target: Mutex<Target?> = Mutex(nil)
    }

    package let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
    private let slot = Slot()
    private let pool: ConnectionPool

    package init() {
        pool = ConnectionPool(on: loop) { [slot] (loop: any EventLoop) in
            var ends: [Int32] = [-1, -1]
            let isConnected: Bool = slot.target.withLock { (target: inout Target?) in
                guard let target,
                    socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0
                else { return false }
                target.listener.adopt(ends[1], received: ByteBuffer())
                return true
            }
            guard isConnected else {
                return loop.makeFailedFuture(ServerFailure("the server is not accepting requests"))
            }
            return ClientBootstrap(group: loop).withConnectedSocket(ends[0]).flatMapThrowing {
                try ServerConnection(on: $0)
            }
        }
    }

    package func open(_ server: ConsulServer, on loops: any EventLoopGroup) async throws {
        let listener: ClientListener = try await ClientListener.bind(to: [], group: loops) {
            try server.configure($0)
        }
        slot.target.withLock { $0 = Target(listener: listener, header: server.ownRequestHeader) }
    }

    package func close() async { await slot.target.withLock { $0.take() }?.listener.stop(grace: .zero) }

    package func send(_ request: ServerRequest) -> EventLoopFuture<[UInt8]> {
        let headers: [(name: String, value: String)] = slot.target.withLock { $0.map { [$0.header] } } ?? []
        return loop.flatSubmit { [pool] in pool.send(request, headers: headers) }.flatMapErrorThrowing {
            throw ServerFailure($0)
        }
    }
}
