import Automata
import Listening
import NIOCore

/// Cuts what a client sends into frames and writes what it is told, for one `ClientConnection`.
final class ClientSocketHandler: ChannelDuplexHandler, ClientSocket {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = Never
    typealias OutboundOut = ByteBuffer

    private let endpoint: ZooKeeperEndpoint
    private var connection: ClientConnection!
    private var context: ChannelHandlerContext?
    private var received = ByteBuffer()
    /// The connection has more to do than it should: what the client sends stays in its socket.
    private var hasHeldRead = false
    /// Of the connection's output, which stays there until all of it has left.
    private var sentBytes = 0
    private var isPausing = false
    private var endsAfterwards = false
    private var meter: ConnectionMeter?
    private var retransmissions = RetransmissionLimit()
    private var unanswered: UnansweredFrames = UnansweredFrames()

    init(endpoint: ZooKeeperEndpoint) { self.endpoint = endpoint }

    var channel: (any Channel)? { context?.channel }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        meter = ConnectionMeter.of(context.channel)
        meter?.setInput(.incomplete)
        meter?.pausesReads = false
        context.channel.limitUnsentOutput(bytes: Self.pieceBytes)
        connection = endpoint.connect(from: Self.address(context.remoteAddress), self)
        connection.counters = ConnectionCounters(
            port: context.remoteAddress?.port ?? 0, established: endpoint.wallTime)
    }

    /// As access lists name it. On a socket for both kinds of address the older ones have the newer one's form.
    private static func address(_ remote: SocketAddress?) -> String {
        let address = remote?.ipAddress ?? "127.0.0.1"
        let mapped = "::ffff:"
        return address.hasPrefix(mapped) && address.contains(".")
            ? String(address.dropFirst(mapped.count)) : address
    }

    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelInactive(context: ChannelHandlerContext) {
        if connection.isOpen {
            endpoint.traffic.lostConnections += 1
            connection.note(
                .lostConnection,
                "lost its connection; the session expires in \(connection.sessionTimeout) ms "
                    + "unless it reconnects")
        }
        connection.end()
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.channel.close(promise: nil) }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        switch event {
        case is ClientListener.Draining:
            connection.drain()
            endpoint.flush()
        case is ConnectionMeter.LimitExceeded: prepareToClose(context.channel)
        case ClientListener.Encryption.begun: connection.encryption = .begun
        case ClientListener.Encryption.done(let certificate): connection.onEncrypted(certificate)
        default: break
        }
        context.fireUserInboundEventTriggered(event)
    }

    // MARK: Reading

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        endpoint.traffic.readClock()
        if case .reporting = connection.phase { return }
        // What comes when the connection is at its end nobody reads.
        guard !connection.hasEnded else { return }
        var bytes = unwrapInboundIn(data)
        if received.readableBytes == 0 { received = bytes } else { received.writeBuffer(&bytes) }
        while !connection.hasEnded, takeFrame(context) {}
        if received.readableBytes == 0 {
            // An idle connection does not keep the buffer of its largest request.
            received = ByteBuffer()
        } else {
            meter?.setInput(.incomplete)
        }
        reportHeldBytes()
    }

    private func reportHeldBytes() {
        unanswered.keepLast(connection.requests.count)
        meter?.setHeldBytes(
            received.capacity + unanswered.bytes + connection.requests.answeredBytes
                + connection.output.bytes.count)
    }

    private var isOverloaded: Bool { connection.isOverloaded || unanswered.isFull }

    /// False when there is no whole frame.
    private func takeFrame(_ context: ChannelHandlerContext) -> Bool {
        guard let length: UInt32 = received.getInteger(at: received.readerIndex) else { return false }
        if case .connecting = connection.phase, let word = FourLetterWord(firstBytes: length) {
            let rest = received.getSlice(at: received.readerIndex + 4, length: received.readableBytes - 4)!
            received.clear()
            meter?.setInput(.exempt)
            endpoint.server.answer(word, rest, on: context.channel, connection)
            return false
        }
        guard length <= endpoint.settings.maxFrameBytes else {
            endpoint.traffic.largeRequests += 1
            connection.note(
                .tooLarge,
                "was disconnected: its request of \(length) bytes exceeds jute.maxbuffer "
                    + "(\(endpoint.settings.maxFrameBytes))"
            )
            connection.end()
            return false
        }
        guard received.readableBytes >= 4 + Int(length) else {
            // It grows once and not with every read.
            received.discardReadBytes()
            received.reserveCapacity(4 + Int(length))
            return false
        }
        meter?.setInput(.idle)
        unanswered.append(bytes: Int(length))
        received.withUnsafeReadableBytes {
            connection.receive(UnsafeRawBufferPointer(rebasing: $0[4..<(4 + Int(length))]))
        }
        received.moveReaderIndex(forwardBy: 4 + Int(length))
        return true
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        endpoint.flush()
        context.fireChannelReadComplete()
    }

    func read(context: ChannelHandlerContext) {
        // A client that reads slowly must still be heard. Its requests wait for `ClientConnection.hasRoom`.
        hasHeldRead = isOverloaded
        if !hasHeldRead { context.read() }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if hasUnsent { sendMore(context) }
        readOn()
        context.fireChannelWritabilityChanged()
    }

    private func readOn() {
        guard let context else { return }
        if connection.awaitsRoom, context.channel.isWritable, !hasUnsent { answerMore(context) }
        guard hasHeldRead, !isOverloaded else { return }
        hasHeldRead = false
        context.read()
    }

    /// In a turn of its own, so that others have theirs between.
    private func answerMore(_ context: ChannelHandlerContext) {
        let connection = NIOLoopBound(self.connection!, eventLoop: context.eventLoop)
        context.eventLoop.execute { [endpoint] in
            connection.value.onRoom()
            endpoint.flush()
        }
    }

    // MARK: Writing

    /// More than this does not leave at once: others have their turn between the pieces of a long answer.
    private static let pieceBytes = 1 << 17
    /// A task that is due at once would run before the event loop looks at other sockets.
    private static let pause = TimeAmount.microseconds(20)

    private var hasUnsent: Bool { sentBytes < connection.output.bytes.count }

    func flush(endsAfterwards: Bool) {
        self.endsAfterwards = self.endsAfterwards || endsAfterwards
        guard let context else { return }
        if self.endsAfterwards {
            if connection.maySend { write(upTo: connection.output.bytes.count, context) }
            return close(context)
        }
        if !isPausing { sendPiece(context) }
        reportHeldBytes()
        readOn()
    }

    /// Otherwise the output waits for a renewal, or until the client takes more.
    private func sendPiece(_ context: ChannelHandlerContext) {
        guard hasUnsent, context.channel.isWritable, connection.maySend else { return }
        write(upTo: min(sentBytes + Self.pieceBytes, connection.output.bytes.count), context)
        if hasUnsent { sendMore(context) }
    }

    private func write(upTo end: Int, _ context: ChannelHandlerContext) {
        guard sentBytes < end else { return }
        var piece = context.channel.allocator.buffer(capacity: end - sentBytes)
        piece.writeBytes(connection.output.bytes[sentBytes..<end])
        sentBytes = end
        if !hasUnsent {
            sentBytes = 0
            connection.output.removeAll()
            connection.output.trim(to: 1 << 16)
        }
        retransmissions.willSend(within: connection.deliveryTime, on: context.channel)
        context.writeAndFlush(wrapOutboundOut(piece), promise: nil)
    }

    private func sendMore(_ context: ChannelHandlerContext) {
        guard context.channel.isWritable, !isPausing else { return }
        isPausing = true
        let handler = NIOLoopBound(self, eventLoop: context.eventLoop)
        context.eventLoop.scheduleTask(in: Self.pause) {
            let handler = handler.value
            handler.isPausing = false
            guard handler.hasUnsent, !handler.endsAfterwards else { return }
            handler.endpoint.traffic.readClock()
            handler.connection.onOutputTaken()
            handler.flush(endsAfterwards: false)
            handler.endpoint.flush()
        }
    }

    func checkDelivery() {
        guard let channel: any Channel = context?.channel else { return }
        retransmissions.check(channel, time: connection.deliveryTime)
    }

    /// How long a client without a session may take for what is still to leave.
    private static let patience = TimeAmount.seconds(10)

    /// Behind everything that was written.
    private func close(_ context: ChannelHandlerContext) {
        let channel = context.channel
        guard channel.isActive else { return channel.close(promise: nil) }
        // Output that arrives late would make the client trust its session for longer, and would hold up the FIN.
        guard !channel.isRetransmitting else { return channel.reset() }
        let limit: TimeAmount? = connection.deliveryTime.map { .nanoseconds(Int64($0.nanoseconds)) }
        let isWritten = context.writeAndFlush(wrapOutboundOut(ByteBuffer()))
        let timer = context.eventLoop.scheduleTask(in: limit ?? Self.patience) {
            if limit == nil { channel.close(promise: nil) } else { channel.reset() }
        }
        channel.closeFuture.whenComplete { _ in timer.cancel() }
        isWritten.whenComplete { _ in channel.closeOnceSent() }
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        prepareToClose(context.channel)
        context.close(mode: mode, promise: promise)
    }

    /// The kernel would keep retransmitting after the close, and the FIN need not arrive together with a late message.
    private func prepareToClose(_ channel: any Channel) {
        if connection.deliveryTime != nil { retransmissions.restore(.zero, on: channel) }
    }
}
