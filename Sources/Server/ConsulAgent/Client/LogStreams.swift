import ConsulDialect
import NIOCore
import NIOHTTP1
import Synchronization

/// The connections that follow a client agent's log through `/v1/agent/monitor`. Thread-safe.
final class LogStreams: Sendable {
    private struct Stream {
        let channel: any Channel
        let level: LogReaders.Level
        let isJSON: Bool
    }

    private let streams = Mutex<[ObjectIdentifier: Stream]>([:])

    /// The head of the response has been written. The stream lasts until the connection closes.
    func add(_ channel: any Channel, from level: LogReaders.Level, isJSON: Bool) {
        let id = ObjectIdentifier(channel)
        streams.withLock { $0[id] = Stream(channel: channel, level: level, isJSON: isJSON) }
        channel.closeFuture.whenComplete { [self] _ in streams.withLock { $0[id] = nil } }
    }

    /// A client that does not keep up misses lines.
    func send(_ level: LogReaders.Level, _ line: (_ isJSON: Bool) -> [UInt8]) {
        for stream in streams.withLock({ $0.values }) where level >= stream.level && stream.channel.isWritable
        {
            stream.channel.writeAndFlush(
                HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(bytes: line(stream.isJSON)))), promise: nil
            )
        }
    }
}
