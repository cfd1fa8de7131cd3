import NIOCore
import TextForms

/// Percent-encodes bytes above 127 in a request line, which NIO's decoder would refuse. curl sends them
/// unescaped in a query.
///
/// It does not parse HTTP, so it cannot disagree with the decoder about where a request ends. It changes only
/// the first line of what arrives after the decoder has completed a request, and that line is never part of
/// a body. A pipelined request that begins in the middle of a read stays as it is.
final class TargetEscaper: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private static let encoding = PercentEncoding(keeping: \.isASCII)

    private let requests: HalfCloseHandler
    private var isInRequestLine: Bool = true

    /// - Parameter requests: the handler behind the decoder, which counts the requests.
    init(_ requests: HalfCloseHandler) { self.requests = requests }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let completed: Int = requests.completeRequests
        context.fireChannelRead(isInRequestLine ? wrapInboundOut(escaped(unwrapInboundIn(data))) : data)
        if requests.completeRequests > completed, !requests.isInRequest { isInRequestLine = true }
    }

    private func escaped(_ input: ByteBuffer) -> ByteBuffer {
        let (length, isASCII): (Int, Bool) = input.withUnsafeReadableBytes { bytes in
            let length: Int = bytes.firstIndex(of: UInt8(ascii: "\n")) ?? bytes.count
            return (length, bytes.prefix(length).allSatisfy { $0 < 0x80 })
        }
        isInRequestLine = length == input.readableBytes
        guard !isASCII else { return input }
        var output = ByteBuffer(bytes: Self.encoding.encode(Array(input.readableBytesView.prefix(length))))
        output.writeBytes(input.readableBytesView.dropFirst(length))
        return output
    }
}
