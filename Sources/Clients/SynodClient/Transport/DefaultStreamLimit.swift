import NIOCore

/// Lifts SwiftNIO's limit of 100 concurrent streams when the server announces no limit.
///
/// HTTP/2 starts without a limit (RFC 9113, section 6.5.2), but `NIOHTTP2Handler` assumes 100 until a
/// SETTINGS frame says otherwise, and has no option to change that. This handler sits in front of it and
/// inserts SETTINGS_MAX_CONCURRENT_STREAMS at the start of the server's first frame. Settings apply in order,
/// so a limit that the server does announce overrides the inserted one.
final class DefaultStreamLimit: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private static let frameHeaderBytes: Int = 9
    private static let settingsFrameType: UInt32 = 4
    private static let maxConcurrentStreamsID: UInt16 = 3
    private static let settingBytes: UInt32 = 6
    /// The default SETTINGS_MAX_FRAME_SIZE, which the longer frame must not exceed.
    private static let maxFrameBytes: UInt32 = 16_384

    /// The bytes received so far; nil once the first frame header has been forwarded.
    private var received: ByteBuffer? = ByteBuffer()

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard var bytes = received.take() else { return context.fireChannelRead(data) }
        bytes.writeImmutableBuffer(unwrapInboundIn(data))
        guard bytes.readableBytes >= Self.frameHeaderBytes else {
            received = bytes
            return
        }
        context.fireChannelRead(wrapInboundOut(Self.insertingLimit(into: bytes)))
    }

    /// Input that does not start with a SETTINGS frame is returned unchanged for the codec to reject.
    private static func insertingLimit(into bytes: ByteBuffer) -> ByteBuffer {
        var rest = bytes
        guard
            let (lengthAndType, flags, stream) = rest.readMultipleIntegers(as: (UInt32, UInt8, UInt32).self),
            lengthAndType & 0xFF == settingsFrameType, flags == 0,
            lengthAndType >> 8 <= maxFrameBytes - settingBytes
        else { return bytes }
        var result = ByteBuffer()
        result.writeMultipleIntegers(lengthAndType + settingBytes << 8, flags, stream)
        result.writeMultipleIntegers(maxConcurrentStreamsID, UInt32(Int32.max))
        result.writeBuffer(&rest)
        return result
    }
}
