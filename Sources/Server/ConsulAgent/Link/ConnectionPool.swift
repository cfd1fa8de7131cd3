import ConsulDialect
import NIOCore
import NIOHTTP1

/// The connections to one server by one route. Used on its event loop only.
final class ConnectionPool: @unchecked Sendable {
    typealias Dialer = @Sendable (any EventLoop) -> EventLoopFuture<ServerConnection>

    private static let idleTimeout: TimeAmount = .seconds(10)

    private let loop: any EventLoop
    private let dial: Dialer
    private var open: [ObjectIdentifier: ServerConnection] = [:]
    /// The most recently used comes last.
    private var idle: [(connection: ServerConnection, since: NIODeadline)] = []
    private var isExpiryScheduled: Bool = false

    init(on loop: any EventLoop, dial: @escaping Dialer) { (self.loop, self.dial) = (loop, dial) }

    func acquire() -> EventLoopFuture<ServerConnection> {
        while let last: ServerConnection = idle.popLast()?.connection {
            if last.isReusable { return loop.makeSucceededFuture(last) }
        }
        return dial(loop).map { [self] (connection: ServerConnection) in
            let key = ObjectIdentifier(connection)
            open[key] = connection
            connection.channel.closeFuture.whenComplete { [self] _ in open[key] = nil }
            return connection
        }
    }

    /// Takes back a connection whose request and response are both complete.
    func release(_ connection: ServerConnection) {
        connection.receiver = nil
        guard connection.isReusable else { return connection.close() }
        try? connection.channel.syncOptions?.setOption(.autoRead, value: true)
        idle.append((connection, .now()))
        scheduleExpiry()
    }

    /// The requests in progress lose their connections.
    func closeAll(reason: String) {
        idle = []
        for connection in Array(open.values) { connection.close(reason: reason) }
    }

    private func scheduleExpiry() {
        guard !isExpiryScheduled, !idle.isEmpty else { return }
        isExpiryScheduled = true
        loop.scheduleTask(in: Self.idleTimeout) { [self] in
            isExpiryScheduled = false
            let expired: Int = idle.prefix { $0.since + Self.idleTimeout <= .now() }.count
            for entry in idle[..<expired] { entry.connection.close() }
            idle.removeFirst(expired)
            scheduleExpiry()
        }
    }

    /// Returns the body of a response with status 200. Fails with a `ServerFailure`, or with the error of the dialer.
    func send(_ request: ServerRequest, headers: [(name: String, value: String)]) -> EventLoopFuture<[UInt8]>
    {
        let result: EventLoopPromise<[UInt8]> = loop.makePromise()
        let timeout: Scheduled<Void> = loop.scheduleTask(in: request.timeout) {
            result.fail(ServerFailure("no response within \(request.timeout.nanoseconds / 1_000_000) ms"))
        }
        acquire().whenComplete { [self] (acquired: Result<ServerConnection, any Error>) in
            switch acquired {
            case .failure(let error): result.fail(error)
            case .success(let connection): write(request, headers, to: connection, result)
            }
        }
        return result.futureResult.always { _ in timeout.cancel() }
    }

    private func write(
        _ request: ServerRequest, _ headers: [(name: String, value: String)], to connection: ServerConnection,
        _ result: EventLoopPromise<[UInt8]>
    ) {
        let collector = ResponseCollector(result) { [self] in release(connection) }
        connection.receiver = collector
        result.futureResult.assumeIsolated().whenFailure { _ in
            if connection.receiver === collector { connection.close() }
        }
        // A request that has timed out while it waited for the connection is not sent.
        guard connection.isReusable else {
            return result.fail(ServerFailure("the server closed the connection"))
        }
        var head = HTTPRequestHead(
            version: .http1_1, method: request.method, uri: "/v1/" + request.path)
        head.headers = ["Host": "localhost", "Content-Length": String(request.body.count)]
        if !request.token.isEmpty { head.headers.add(name: "X-Consul-Token", value: request.token) }
        for header in headers {
            head.headers.replaceOrAdd(name: header.name, value: header.value)
        }
        connection.channel.write(HTTPClientRequestPart.head(head), promise: nil)
        connection.channel.write(
            HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: request.body))), promise: nil)
        connection.channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }
}
