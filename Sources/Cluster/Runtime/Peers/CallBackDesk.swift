import Automata
import NIOCore

/// Gets connections to members that this process cannot dial and that can dial it: it asks them to call back.
///
///     this process                                   the member
///          │◀──────────── any connection of its own ─────│
///          │ a frame `callBack` on that ────────────────▶│
///          │◀────── a new connection, greeted `callBack` │
///          │ a greeting, as if it had dialled ──────────▶│   judges it, as if it had listened
///
/// From the second greeting on nobody can tell who has dialled, so messages, checkpoints and inquiries need nothing of
/// their own, and the connection is encrypted as this process's peer URL says. Used on the peers' event loop only.
final class CallBackDesk: @unchecked Sendable {
    /// Somebody waits for a connection.
    struct Request {
        let member: ProcessID
        let handler: any ChannelHandler
        let connected: EventLoopPromise<any Channel>
    }

    /// Of the reason in a frame, in bytes.
    private static let reasonLimit = 1024

    private let loop: any EventLoop
    private let patience: TimeAmount
    /// Oldest first. Those who dial bound their attempts.
    private var requests: [Request] = []
    /// For each member that can call back, the open connections that it has made for its messages, oldest first. If several
    /// attempts succeed at once, as after a partition, the member may keep any of them.
    private var lines: [ProcessID: [any Channel]] = [:]

    init(on loop: any EventLoop, patience: TimeAmount) {
        self.loop = loop
        self.patience = patience
    }

    /// - Parameter reason: why the member is not dialled, for its log; empty where its operator need not know.
    static func frame(because reason: String) -> [UInt8] {
        PeerFrame.encoded(.callBack) { $0 += reason.utf8.prefix(reasonLimit) }
    }

    func add(line: any Channel, of member: ProcessID) {
        lines[member, default: []].append(line)
        line.closeFuture.whenComplete { [self] _ in
            lines[member]?.removeAll { $0 === line }
            if lines[member]?.isEmpty == true { lines[member] = nil }
        }
    }

    /// Whether the member can be asked at once. Otherwise the answer to its next greeting asks it.
    func hasLine(to member: ProcessID) -> Bool { lines[member] != nil }

    func isWaiting(for member: ProcessID) -> Bool { requests.contains { $0.member == member } }

    /// A connection on which `handler` is active. Any thread.
    func connect(
        to member: ProcessID, for handler: any ChannelHandler & Sendable, because reason: String
    ) -> EventLoopFuture<any Channel> {
        loop.flatSubmit { [self] in
            let connected = loop.makePromise(of: (any Channel).self)
            requests.append(Request(member: member, handler: handler, connected: connected))
            let late = loop.scheduleTask(in: patience) {}
            // Also where the event loop ends, which cancels its timers.
            late.futureResult.whenComplete { [self] _ in
                requests.removeAll { $0.handler === handler }
                connected.fail(PeerProtocolError("the peer did not open a reverse connection"))
            }
            lines[member]?.last?.writeAndFlush(ByteBuffer(bytes: Self.frame(because: reason)), promise: nil)
            return connected.futureResult
        }
    }

    /// For whom the member has called; nil where nobody waits any more.
    func takeRequest(for member: ProcessID) -> Request? {
        requests.firstIndex { $0.member == member }.map { requests.remove(at: $0) }
    }
}
