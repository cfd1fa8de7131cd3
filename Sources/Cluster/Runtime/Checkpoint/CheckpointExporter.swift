import Automata
import Coordination
import NIOCore
import NIOPosix
import Paxos
import PeerLinks
import Synchronization

/// Streams the state of this process to members that lag too far behind, each on a thread and a connection of
/// its own, so that nothing else waits for it. The socket's own flow control slows the thread down.
///
/// A member that goes away in the middle, or takes nothing any more, ends its transfer: what the thread waits for
/// ends with the connection, which `CheckpointDialHandler` watches. View, thread and place are then free for another.
///
/// Each request is answered by `.checkpointSent`. A transfer gives up its place before it tells how it ended, so that a
/// request which follows from the news begins another.
final class CheckpointExporter: Sendable {
    /// On the way, and not taken by the socket.
    private static let piecesInFlight = 4

    private let store: CurrentStore
    private let families: [any Space.Type]
    private let loop: any EventLoop
    private let clusterID: UInt64
    private let own: ProcessID
    private let formation: OwnFormation
    private let keys: DialbackKeys
    private let times: LinkTimes
    private let encryption: PeerEncryption?
    private let tell: @Sendable (HostInput) -> Void
    private let instruments: Instruments
    private let report: Reporter

    private struct State {
        var isStopping = false
        /// One for each receiver at most.
        var underWay: [(receiver: ProcessID, thread: DedicatedThread)] = []
        /// These have given up their places, and are joined by the next one or by `stop`.
        var ended: [DedicatedThread] = []
        var channels: [any Channel] = []
    }
    private let state = Mutex(State())

    init(
        store: CurrentStore, families: [any Space.Type] = Ledger.families, loop: any EventLoop,
        clusterID: UInt64, own: ProcessID,
        formation: OwnFormation, keys: DialbackKeys = DialbackKeys(), times: LinkTimes,
        encryption: PeerEncryption?,
        instruments: Instruments, report: Reporter, tell: @escaping @Sendable (HostInput) -> Void
    ) {
        self.store = store
        self.families = families
        self.loop = loop
        self.clusterID = clusterID
        self.own = own
        self.formation = formation
        self.keys = keys
        self.times = times
        self.encryption = encryption
        self.tell = tell
        self.instruments = instruments
        self.report = report
    }

    /// - Parameter route: nil where the receiver has not been reached.
    /// - Returns: whether a new transfer has begun.
    @discardableResult
    func export(to receiver: ProcessID, by route: PeerRoute?) -> Bool {
        state.withLock { state in
            // A transfer that is under way has yet to tell how it ended, and answers this request too.
            guard !state.isStopping, !state.underWay.contains(where: { $0.receiver == receiver }) else {
                return false
            }
            let earlier = state.ended
            state.ended = []
            let thread = DedicatedThread(name: "synod-export") {
                self.run(receiver, route)
                for thread in earlier { thread.join() }
            }
            state.underWay.append((receiver, thread))
            return true
        }
    }

    func stop() {
        let (threads, channels) = state.withLock { state in
            state.isStopping = true
            return (state.underWay.map(\.thread) + state.ended, state.channels)
        }
        for channel in channels { channel.close(promise: nil) }
        for thread in threads { thread.join() }
    }

    private func run(_ receiver: ProcessID, _ route: PeerRoute?) {
        let result = Result { try transfer(to: receiver, route) }
        state.withLock { state in
            let place = state.underWay.firstIndex { $0.receiver == receiver }!
            state.ended.append(state.underWay.remove(at: place).thread)
        }
        switch result {
        case .success:
            instruments.checkpointsSent.add(1)
            tell(.checkpointSent(to: receiver, success: true))
        case .failure(let error):
            if let damage = HostInput.damage(foundBy: error) { tell(damage) }
            report(.warning, "cannot send a checkpoint to \(member: receiver): \(error, as: "error")")
            // The replica asks again at once, and what stood in the way may need a moment to go.
            loop.scheduleTask(in: TimeAmount(times.nextTransfer)) { [tell] in
                tell(.checkpointSent(to: receiver, success: false))
            }
        }
    }

    private func transfer(to receiver: ProcessID, _ route: PeerRoute?) throws {
        let connection = try connect(to: receiver, route)
        defer {
            connection.channel.close(promise: nil)
            state.withLock { state in state.channels.removeAll { $0 === connection.channel } }
        }
        do {
            try stream(on: connection)
        } catch {
            throw connection.handler.reason.map { PeerProtocolError($0) } ?? error
        }
    }

    private struct Connection {
        let channel: any Channel
        let handler: CheckpointDialHandler
        /// What the receiver has said of itself.
        let welcome: PeerGreetingAnswer
        let answer: EventLoopFuture<CheckpointAnswer>
    }

    private func stream(on connection: Connection) throws {
        let view = try store.openView()
        defer { view.close() }
        var writer = try CheckpointWriter(
            of: view, families: families, receiver: connection.welcome.commands)
        var inFlight: [EventLoopFuture<Void>] = []
        while let piece = try writer.next() {
            let frame = PeerFrame.encoded(piece.kind.frame) {
                $0.reserveCapacity(PeerFrame.headerBytes + piece.body.count)
                $0 += piece.body
            }
            inFlight.append(send(frame, on: connection))
            if inFlight.count >= CheckpointExporter.piecesInFlight { try inFlight.removeFirst().wait() }
        }
        for written in inFlight { try written.wait() }
        _ = try connection.answer.wait()
    }

    private func send(_ frame: [UInt8], on connection: Connection) -> EventLoopFuture<Void> {
        instruments.peerBytesSent.add(frame.count)
        let written = connection.channel.writeAndFlush(ByteBuffer(bytes: frame))
        written.whenSuccess { connection.handler.progressed() }
        return written
    }

    private func connect(to receiver: ProcessID, _ route: PeerRoute?) throws -> Connection {
        guard let route else { throw PeerProtocolError("there is no connection to the peer") }
        let greeting = PeerGreeting(
            purpose: .checkpoint, clusterID: clusterID, sender: own, receiver: receiver,
            formation: formation.known?.nonce ?? 0, key: keys.own(for: receiver))
        let welcome = loop.makePromise(of: PeerGreetingAnswer.self)
        let answer = loop.makePromise(of: CheckpointAnswer.self)
        let handler = CheckpointDialHandler(greeting, times: times, welcome: welcome, answer: answer)
        do {
            let bootstrap = ClientBootstrap(group: loop)
                .channelOption(ChannelOptions.tcpOption(.tcp_nodelay), value: 1)
                .connectTimeout(TimeAmount(times.connecting))
            let channel = try route.connect(bootstrap, for: handler, by: encryption).wait()
            // A receiver reads nothing while it waits for its disk, and the kernel would end the connection for that.
            // The handler notices a receiver that is gone.
            _ = channel.setOption(.tcpUserTimeout, value: 0)
            let isStopping = state.withLock { state in
                state.channels.append(channel)
                return state.isStopping
            }
            if isStopping { channel.close(promise: nil) }
            return Connection(
                channel: channel, handler: handler, welcome: try welcome.futureResult.wait(),
                answer: answer.futureResult)
        } catch {
            welcome.fail(error)
            answer.fail(error)
            throw error
        }
    }
}
