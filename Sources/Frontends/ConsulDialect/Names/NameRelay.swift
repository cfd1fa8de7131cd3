import DNS
import Listening
import NIOCore
import NIOPosix

/// Asks other name servers what this one does not know.
package struct NameRelay: Sendable {
    /// In the order in which they are asked.
    let servers: [SocketAddress]
    private let patience: TimeAmount

    /// Tries the next server after any response other than NOERROR and NXDOMAIN.
    package init(recursors: [SocketAddress], _ settings: DNSSettings) {
        servers = recursors
        patience = settings.recursorTimeout
    }

    /// What the first that answers says; nil where none does.
    ///
    /// - Parameter isWhole: whether the answer may have more than a packet has room for.
    package func ask(_ question: [UInt8], isWhole: Bool, on loop: any EventLoop) -> EventLoopFuture<[UInt8]?>
    {
        // Each query has a socket of its own while it waits.
        let limiter = ResourceLimiter.current
        guard limiter?.beginRecursorQuery() ?? true else { return loop.makeSucceededFuture(nil) }
        return ask(question, servers[...], isWhole, on: loop).always { _ in limiter?.endRecursorQuery() }
    }

    private func ask(
        _ question: [UInt8], _ servers: ArraySlice<SocketAddress>, _ isWhole: Bool, on loop: any EventLoop
    ) -> EventLoopFuture<[UInt8]?> {
        guard let server = servers.first else { return loop.makeSucceededFuture(nil) }
        let answer = loop.makePromise(of: [UInt8]?.self)
        let timer = loop.scheduleTask(in: patience) { answer.succeed(nil) }
        let opened =
            isWhole
            ? ClientBootstrap(group: loop).connectTimeout(patience).channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(StreamReader(question, answer))
                }
            }.connect(to: server)
            : DatagramBootstrap(group: loop)
                .channelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 1 << 16))
                .channelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try channel.pipeline.syncOperations.addHandler(PacketReader(question, answer))
                    }
                }.connect(to: server)
        opened.whenComplete { result in
            switch result {
            case .failure: answer.succeed(nil)
            case .success(let channel):
                var bytes = ByteBuffer()
                if isWhole { bytes.writeInteger(UInt16(question.count)) }
                bytes.writeBytes(question)
                channel.writeAndFlush(bytes, promise: nil)
                answer.futureResult.whenComplete { _ in channel.close(promise: nil) }
            }
        }
        return answer.futureResult.always { _ in timer.cancel() }.flatMap { found in
            if let found,
                [.done, .noSuchName].contains(DomainAnswer.Code(rawValue: found[3] & 15))
            {
                return loop.makeSucceededFuture(found)
            }
            return ask(question, servers.dropFirst(), isWhole, on: loop).map { $0 ?? found }
        }
    }

    /// Whether it answers this question, and not one that somebody else has made up.
    private static func answers(_ answer: [UInt8], _ question: [UInt8]) -> Bool {
        answer.count >= 12 && answer[0...1] == question[0...1] && answer[2] & 0x80 != 0
    }

    private final class PacketReader: ChannelInboundHandler {
        typealias InboundIn = AddressedEnvelope<ByteBuffer>
        private let question: [UInt8]
        private let answer: EventLoopPromise<[UInt8]?>

        init(_ question: [UInt8], _ answer: EventLoopPromise<[UInt8]?>) {
            (self.question, self.answer) = (question, answer)
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let bytes = Array(unwrapInboundIn(data).data.readableBytesView)
            if NameRelay.answers(bytes, question) { answer.succeed(bytes) }
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) { answer.succeed(nil) }
    }

    private final class StreamReader: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let question: [UInt8]
        private let answer: EventLoopPromise<[UInt8]?>
        private var received = ByteBuffer()

        init(_ question: [UInt8], _ answer: EventLoopPromise<[UInt8]?>) {
            (self.question, self.answer) = (question, answer)
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            received.writeImmutableBuffer(unwrapInboundIn(data))
            guard let bytes = received.readLengthPrefixedSlice(as: UInt16.self) else { return }
            let found = Array(bytes.readableBytesView)
            answer.succeed(NameRelay.answers(found, question) ? found : nil)
        }

        func channelInactive(context: ChannelHandlerContext) { answer.succeed(nil) }
        func errorCaught(context: ChannelHandlerContext, error: any Error) { answer.succeed(nil) }
    }
}
