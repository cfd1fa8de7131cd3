import ChubbyProtocol
import Synchronization
import SynodClient

/// Who has made a call.
struct Connection: Hashable {
    let host: Int
    let client: ObjectIdentifier
}

/// A unary call that the server has taken.
final class PendingCall: Sendable {
    let caller: Connection
    /// Fails with an `AttemptFailure`.
    let response: Promise<[UInt8]> = Promise()

    init(from caller: Connection) { self.caller = caller }
}

/// The server's end of a stream.
final class ServerStream: Sendable {
    let path: String
    let caller: Connection
    let messages: AsyncStream<[UInt8]>
    private let continuation: AsyncStream<[UInt8]>.Continuation
    private let end: Mutex<AttemptFailure?> = Mutex(nil)

    init(_ path: String, from caller: Connection) {
        (self.path, self.caller) = (path, caller)
        (messages, continuation) = AsyncStream.makeStream()
    }

    var failure: AttemptFailure? { end.withLock { $0 } }

    func send(_ message: [UInt8]) { continuation.yield(message) }

    func finish(_ failure: AttemptFailure) {
        end.withLock { $0 = $0 ?? failure }
        continuation.finish()
    }
}

/// Routes the calls of a test cluster to its two APIs. The cluster's lock protects it, and every step is synchronous.
final class InProcessServer {
    let etcd: EtcdFrontend
    let cell: CellFrontend
    private let member: InProcessMember
    private var streams: [ServerStream] = []

    init(_ timers: VirtualTimers) throws {
        member = try InProcessMember(timers)
        (etcd, cell) = (EtcdFrontend(member), CellFrontend(member))
    }

    static func isWrite(_ path: String, _ request: [UInt8]) -> Bool {
        [CellMethod.setContents, .setAccess, .delete].contains { $0.path == path }
            || path == CellMethod.open.path && (try? CellRequest(decoding: request[...]))?.creation != .never
            || EtcdFrontend.isWrite(path, request)
    }

    func call(_ path: String, _ request: [UInt8], from caller: Connection) -> PendingCall {
        let call = PendingCall(from: caller)
        if let method: CellMethod = CellMethod.allCases.first(where: { $0.path == path }) {
            cell.take(call, method, request)
        } else {
            call.response.complete(Result { try etcd.respond(to: path, request, from: caller) })
        }
        return call
    }

    func open(_ stream: ServerStream) { streams.append(stream) }

    func receive(_ message: [UInt8], on stream: ServerStream) {
        guard stream.failure == nil else { return }
        if stream.path == CellMethod.sessionPath {
            cell.receive(message, on: stream)
        } else {
            etcd.watches.receive(message, on: stream)
        }
    }

    func close(_ stream: ServerStream, as failure: AttemptFailure) {
        stream.finish(failure)
        streams.removeAll { $0 === stream }
        etcd.watches.close(stream)
        cell.close(stream)
    }

    /// Ends the streams and calls of these connections.
    func drop(
        as failure: AttemptFailure = .lost("the connection is broken"), where isLost: (Connection) -> Bool
    ) {
        for stream in streams where isLost(stream.caller) { close(stream, as: failure) }
        cell.dropCalls(as: failure, where: isLost)
    }

    func tick() {
        member.tick()
        cell.tick()
    }

    func restart() throws {
        drop { _ in true }
        try member.restart()
        cell.replaceMaster()
    }
}
