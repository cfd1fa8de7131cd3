import NIOCore

/// Turns bare line feeds in the head of a response into CR LF. Go's client accepts them, and health endpoints that are
/// shell scripts send them, but NIO's decoder refuses them.
final class LineEndNormalizer: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private static let statusOffset: Int = "HTTP/1.1 ".utf8.count

    private var previous: UInt8 = 0
    private var offset: Int = 0
    private var isLineEmpty: Bool = true
    /// Another head follows one with a status of 1xx.
    private var isFinalHead: Bool = false
    private var isInBody: Bool = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isInBody else { return context.fireChannelRead(data) }
        let (carriageReturn, lineFeed) = (UInt8(ascii: "\r"), UInt8(ascii: "\n"))
        var input: ByteBuffer = unwrapInboundIn(data)
        var output: ByteBuffer = context.channel.allocator.buffer(capacity: input.readableBytes)
        while !isInBody, let byte: UInt8 = input.readInteger() {
            if offset == Self.statusOffset { isFinalHead = byte != UInt8(ascii: "1") }
            offset += 1
            if byte == lineFeed, previous != carriageReturn { output.writeInteger(carriageReturn) }
            if byte == lineFeed, isLineEmpty { (isInBody, offset) = (isFinalHead, 0) }
            if byte != carriageReturn { isLineEmpty = byte == lineFeed }
            output.writeInteger(byte)
            previous = byte
        }
        output.writeBuffer(&input)
        context.fireChannelRead(wrapInboundOut(output))
    }
}
