import Glibc
import NIOCore
import NIOPosix
import Runtime
import TLS

/// A TCP connection to a quorum or client port, with blocking reads.
final class PeerSocket {
    struct Closed: Error, CustomStringConvertible {
        var description: String { "the server has closed the connection" }
    }

    struct Refused: Error, CustomStringConvertible {
        var description: String { "connection refused" }
    }

    /// Holds the iterator for `TimedReader`, which makes one call at a time.
    private final class Inbound: @unchecked Sendable {
        var iterator: AsyncThrowingStream<ByteBuffer, any Error>.Iterator

        init(_ stream: AsyncThrowingStream<ByteBuffer, any Error>) { iterator = stream.makeAsyncIterator() }
    }

    private static let patience: TimeAmount = .seconds(15)

    private let channel: any Channel
    private let reader: TimedReader<ByteBuffer>
    private var buffer = ByteBuffer()

    /// Throws `Refused` only if the host has answered that nothing listens on the port.
    ///
    /// - Parameter secure: adds the handlers for TLS and SASL.
    init(host: String, port: Int, secure: @escaping @Sendable (any Channel) throws -> Void = { _ in }) throws
    {
        let (stream, continuation) = AsyncThrowingStream<ByteBuffer, any Error>.makeStream()
        let channel: any Channel
        do {
            channel = try ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(
                .seconds(2)
            )
            .channelOption(.autoRead, value: false)
            .channelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 64 << 10))
            .channelInitializer { (channel: any Channel) in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(InboundHandler(continuation))
                    try secure(channel)
                }
            }.connect(host: host, port: port).wait()
        } catch {
            let causes: [any Error] = (error as? NIOConnectionError)?.connectionErrors.map(\.error) ?? [error]
            let isRefused: Bool =
                !causes.isEmpty && causes.allSatisfy { ($0 as? IOError)?.errnoCode == ECONNREFUSED }
            throw isRefused ? Refused() : MigrationFailure(reason(of: error))
        }
        let inbound = Inbound(stream)
        self.channel = channel
        let close: @Sendable () -> Void = { channel.close(promise: nil) }
        reader = TimedReader(cancel: close) {
            channel.read()
            guard let bytes: ByteBuffer = try await inbound.iterator.next() else { throw Closed() }
            return bytes
        }
    }

    func send(_ bytes: ByteBuffer) { channel.writeAndFlush(bytes, promise: nil) }

    /// Sends the bytes at this interval while the connection is open, however busy the follower's thread is.
    func repeatedlySend(_ bytes: ByteBuffer, every interval: TimeAmount) {
        channel.eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) {
            [channel] (task: RepeatedTask) in
            if channel.isActive { channel.writeAndFlush(bytes, promise: nil) } else { task.cancel() }
        }
    }

    /// Nil if the server stops sending before it closes the connection, or sends more.
    func readToEnd(maxBytes: Int) throws -> ByteBuffer? {
        do { while buffer.readableBytes <= maxBytes, try fill(within: .seconds(2)) {} } catch is Closed {
            return buffer
        }
        return nil
    }

    func hasBytes(within limit: TimeAmount) throws -> Bool {
        try buffer.readableBytes > 0 || fill(within: limit)
    }

    func read(_ count: Int) throws -> ByteBuffer {
        while true {
            if let bytes: ByteBuffer = buffer.readSlice(length: count) { return bytes }
            guard try fill(within: Self.patience) else {
                throw MigrationFailure("the server has stopped sending")
            }
        }
    }

    private func fill(within limit: TimeAmount) throws -> Bool {
        guard let bytes: ByteBuffer = try reader.next(within: limit) else { return false }
        buffer.discardReadBytes()
        buffer.writeImmutableBuffer(bytes)
        return true
    }
}

private final class InboundHandler: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer

    private let continuation: AsyncThrowingStream<ByteBuffer, any Error>.Continuation

    init(_ continuation: AsyncThrowingStream<ByteBuffer, any Error>.Continuation) {
        self.continuation = continuation
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        continuation.yield(unwrapInboundIn(data))
    }

    func channelInactive(context: ChannelHandlerContext) { continuation.finish() }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A reset, or an end without TLS's closing message, is how a stopped server ends its connections.
        let isEnd: Bool = error is IOError || error as? TLSFailure == .closed
        continuation.finish(throwing: isEnd ? nil : MigrationFailure(reason(of: error)))
        context.close(promise: nil)
    }
}
