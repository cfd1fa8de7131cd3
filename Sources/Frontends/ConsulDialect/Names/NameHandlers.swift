import DNS
import Listening
import NIOCore

/// Answers a question, with more than a packet has room for where that is said; nil where nobody waits for an answer.
package typealias NameSource =
    @Sendable (
        _ question: [UInt8], _ loop: any EventLoop, _ isWhole: Bool
    ) -> EventLoopFuture<[UInt8]?>

/// Answers questions that come in packets.
package final class NamePacketHandler: ChannelInboundHandler {
    package typealias InboundIn = AddressedEnvelope<ByteBuffer>
    package typealias OutboundOut = AddressedEnvelope<ByteBuffer>

    private let source: NameSource
    private let limiter: ResourceLimiter? = ResourceLimiter.current
    /// Queries in progress, in total and by the client's IP address.
    private var pendingCount: Int = 0
    private var pending: [String: Int] = [:]

    package init(_ source: @escaping NameSource) { self.source = source }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let packet = unwrapInboundIn(data)
        let (channel, client) = (context.channel, packet.remoteAddress)
        let address = client.ipAddress ?? ""
        if let limiter {
            let limit = limiter.limits.dnsQueries
            guard pendingCount < limit, 2 * pending[address, default: 0] < limit else {
                return limiter.record(.dnsQueries, "dropped a DNS query from \(address)")
            }
        }
        pendingCount += 1
        pending[address, default: 0] += 1
        let response = source(Array(packet.data.readableBytesView), context.eventLoop, false)
        response.hop(to: context.eventLoop).assumeIsolated().whenComplete { [self] result in
            pendingCount -= 1
            pending[address] = pending[address].flatMap { $0 > 1 ? $0 - 1 : nil }
            // If the socket is full, the response is lost like any datagram and the client asks again.
            guard let bytes = try? result.get(), channel.isWritable else { return }
            let answer = AddressedEnvelope(remoteAddress: client, data: ByteBuffer(bytes: bytes))
            channel.writeAndFlush(answer, promise: nil)
        }
    }
}

/// Answers questions that come over a connection, each behind its length.
package final class NameStreamHandler: ChannelDuplexHandler {
    package typealias InboundIn = ByteBuffer
    package typealias OutboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    private static let patience = TimeAmount.seconds(30)
    /// Queries that begin together. Further ones wait until these have their responses.
    private static let concurrentQueries: Int = 8

    private let source: NameSource
    private var received = ByteBuffer()
    private var end: Scheduled<Void>?
    private var meter: ConnectionMeter?
    private var pendingCount: Int = 0
    private var isReadPaused: Bool = false
    private var isResumeScheduled: Bool = false

    package init(_ source: @escaping NameSource) { self.source = source }

    package func channelActive(context: ChannelHandlerContext) {
        meter = ConnectionMeter.of(context.channel)
        meter?.setInput(.incomplete)
        wait(context)
        context.fireChannelActive()
    }

    /// For another question.
    private func wait(_ context: ChannelHandlerContext) {
        end?.cancel()
        let channel = context.channel
        end = context.eventLoop.scheduleTask(in: Self.patience) { channel.close(promise: nil) }
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        received.writeImmutableBuffer(unwrapInboundIn(data))
        beginQueries(context)
    }

    private var hasCompleteQuery: Bool {
        received.getInteger(at: received.readerIndex, as: UInt16.self)
            .map { received.readableBytes >= 2 + Int($0) } ?? false
    }

    private func beginQueries(_ context: ChannelHandlerContext) {
        var room = isResumeScheduled ? 0 : Self.concurrentQueries - pendingCount
        while room > 0, context.channel.isActive, context.channel.isWritable,
            let question = received.readLengthPrefixedSlice(as: UInt16.self)
        {
            room -= 1
            pendingCount += 1
            wait(context)
            meter?.setInput(.idle)
            source(Array(question.readableBytesView), context.eventLoop, true).hop(to: context.eventLoop)
                .assumeIsolated().whenComplete { [self] in respond(try? $0.get(), context) }
        }
        if !hasCompleteQuery {
            if received.readableBytes == 0 { received = ByteBuffer() } else { received.discardReadBytes() }
        }
        if received.readableBytes > 0 { meter?.setInput(.incomplete) }
        meter?.setHeldBytes(received.capacity)
    }

    private func respond(_ answer: [UInt8]?, _ context: ChannelHandlerContext) {
        pendingCount -= 1
        guard let answer, let count = UInt16(exactly: answer.count) else {
            return context.close(promise: nil)
        }
        var bytes = ByteBuffer(integer: count)
        bytes.writeBytes(answer)
        context.writeAndFlush(wrapOutboundOut(bytes), promise: nil)
        scheduleResume(context)
    }

    /// The event loop serves its other sockets between the queries of one connection.
    private func scheduleResume(_ context: ChannelHandlerContext) {
        guard !isResumeScheduled, hasCompleteQuery, context.channel.isWritable else { return }
        isResumeScheduled = true
        let resume = { [self] in
            isResumeScheduled = false
            beginQueries(context)
            if isReadPaused { read(context: context) }
        }
        if let meter { meter.yield(then: resume) } else { context.eventLoop.assumeIsolated().execute(resume) }
    }

    package func read(context: ChannelHandlerContext) {
        isReadPaused = hasCompleteQuery
        if !isReadPaused { context.read() }
    }

    package func channelWritabilityChanged(context: ChannelHandlerContext) {
        scheduleResume(context)
        context.fireChannelWritabilityChanged()
    }

    package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is ClientListener.Draining { context.close(promise: nil) }
        context.fireUserInboundEventTriggered(event)
    }

    package func channelInactive(context: ChannelHandlerContext) {
        end?.cancel()
        context.fireChannelInactive()
    }
}
