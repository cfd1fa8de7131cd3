import Automata
import Coordination
import Listening
import Member
import NIOCore
import NIOEmbedded
import Synchronization
import Testing

@testable import ZooKeeperDialect

/// Clients on one event loop, over a service in memory. Time passes when a test says so.
final class SessionHarness {
    let loop = EmbeddedEventLoop()
    let service: MemoryService
    let server: ZooKeeperServer
    private let time: TestClock

    final class TestClock: Sendable {
        private let value = Mutex(Instant.zero)
        var now: Instant { value.withLock { $0 } }
        func advance(milliseconds: UInt64) { value.withLock { $0 = $0 + .milliseconds(milliseconds) } }
    }

    init(_ settings: ZooKeeperSettings = ZooKeeperSettings()) throws {
        let time = TestClock()
        self.time = time
        service = try MemoryService(now: { time.now })
        server = ZooKeeperServer(service: service, settings: settings)
    }

    func connect() throws -> TestClient {
        let channel = EmbeddedChannel(loop: loop)
        try server.configure(channel)
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 2181)).wait()
        return TestClient(channel)
    }

    /// With a session.
    func client(
        _ session: ConnectResponse? = nil, lastZxidSeen: Int64 = 0, readOnly: Bool = false
    ) throws -> TestClient {
        let client = try connect()
        try client.greet(session, lastZxidSeen: lastZxidSeen, readOnly: readOnly)
        return client
    }

    /// Half a second at a time, as the server looks after its sessions.
    func pass(milliseconds: UInt64) {
        for _ in 0..<(milliseconds / 500) {
            time.advance(milliseconds: 500)
            loop.advanceTime(by: .milliseconds(500))
            service.tick()
            loop.run()
        }
    }
}

/// A client whose socket holds what was sent to it until it looks.
final class TestClient {
    private let channel: EmbeddedChannel
    private(set) var session: ConnectResponse?
    private var lastXid: Int32 = 0

    init(_ channel: EmbeddedChannel) { self.channel = channel }

    var isOpen: Bool { channel.isActive }

    func send(_ bytes: [UInt8]) throws {
        try channel.writeInbound(ByteBuffer(bytes: bytes))
        channel.embeddedEventLoop.run()
    }

    /// All that is there for it, also what leaves piece by piece.
    func receive() throws -> [UInt8] {
        channel.embeddedEventLoop.run()
        var received: [UInt8] = []
        while let piece = try receivePiece() { received += piece }
        return received
    }

    /// Nil where nothing more comes.
    func receivePiece() throws -> [UInt8]? {
        var piece = try channel.readOutbound(as: ByteBuffer.self)
        if piece == nil {
            channel.embeddedEventLoop.advanceTime(by: .microseconds(20))
            piece = try channel.readOutbound(as: ByteBuffer.self)
        }
        return piece.map { [UInt8]($0.readableBytesView) }
    }

    func greet(_ earlier: ConnectResponse?, lastZxidSeen: Int64 = 0, readOnly: Bool = false) throws {
        try send(
            ConnectRequest(
                lastZxidSeen: lastZxidSeen, timeout: 10_000, session: earlier?.session,
                password: earlier?.password ?? [], readOnly: readOnly
            ).frame)
        session = try ReceivedFrame.bodies(in: receive()).first.map { try ConnectResponse($0) }
    }

    /// What the client hears when it sends all of these at once: events as `created /a`, replies in words.
    func ask(_ requests: ZooKeeperRequest...) throws -> [String] {
        var frames: [UInt8] = []
        let first = lastXid + 1
        for request in requests {
            lastXid += 1
            frames += request.frame(xid: lastXid)
        }
        try send(frames)
        return try heard { $0 == RequestHeader.pingXid ? .ping : requests[Int($0 - first)] }
    }

    func heard(_ request: (Int32) -> ZooKeeperRequest = { _ in .ping }) throws -> [String] {
        try ReceivedFrame.all(in: receive()).map { frame in
            guard frame.header.xid != RequestHeader.watchEventXid else { return try frame.event().words }
            return try frame.reply(to: request(frame.header.xid)).words
        }
    }

    /// Whether the client takes what is sent to it.
    func takes(_ isTaking: Bool) {
        channel.isWritable = isTaking
        channel.pipeline.fireChannelWritabilityChanged()
    }

    func vanish() { channel.close(promise: nil) }

    /// As what encrypts connections tells.
    func encrypt(_ encryption: ClientListener.Encryption) {
        channel.pipeline.fireUserInboundEventTriggered(encryption)
    }
}

extension WatchedEvent {
    fileprivate var words: String {
        let what =
            switch kind {
            case .nodeCreated: "created"
            case .nodeDeleted: "deleted"
            case .nodeDataChanged: "changed"
            case .nodeChildrenChanged: "children of"
            }
        return "\(what) \(text(path))"
    }
}

extension ZooKeeperReply {
    fileprivate var words: String {
        switch self {
        case .refused(let error): "\(error)"
        case .done: "done"
        case .path(let path): "path \(text(path))"
        case .created(let path, _): "made \(text(path))"
        case .stat(let stat): "version \(stat.version)"
        case .data(let data, _): "data \(text(data ?? []))"
        case .names(let names), .children(let names, _): names.each.map(text).joined(separator: " ")
        case .number(let number): "\(number)"
        case .token(let token): "token \(text(token ?? []))"
        case .tokenRefused(let error): "\(error), without a token"
        case .identities(let identities):
            identities.map { "\(text($0.scheme)):\(text($0.id))" }.joined(separator: " ")
        default: "\(self)"
        }
    }
}

extension NameList {
    fileprivate var each: [[UInt8]] {
        let names = try? read(Array(bytes)) { reader throws(RequestFault) in
            var names: [[UInt8]] = []
            while reader.remaining > 0 { names.append(try reader.path()) }
            return names
        }
        return names ?? []
    }
}

func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

extension ZooKeeperRequest {
    static func create(_ path: String, _ data: String = "", _ kind: NodeKind = .persistent)
        -> ZooKeeperRequest
    {
        .change(WantedChange(operation: .create(.init(path: bytes(path), data: bytes(data), kind: kind))))
    }

    static func set(_ path: String, _ data: String) -> ZooKeeperRequest {
        .change(WantedChange(operation: .setData(bytes(path), bytes(data), version: nil)))
    }

    static func delete(_ path: String) -> ZooKeeperRequest {
        .change(WantedChange(operation: .delete(bytes(path), version: nil)))
    }

    static func get(_ path: String, watch: Bool = false) -> ZooKeeperRequest {
        .getData(bytes(path), watch: watch)
    }

    static func children(_ path: String, watch: Bool = false) -> ZooKeeperRequest {
        .getChildren(bytes(path), watch: watch, wantsStat: false)
    }
}
