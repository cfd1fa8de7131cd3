import Automata
import NIOCore

/// Cuts what arrives into frames, and hands on their bytes without the length. Of what arrives at once only the last frame is
/// copied, where the rest of it is still to come.
final class FrameReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private static let header = 4
    private static let reserveLimit = 1 << 20

    /// Bytes of a frame.
    var limit: Int
    /// Called when more bytes of an incomplete frame arrive.
    var onContinuation: () -> Void = {}
    /// The beginning of a frame.
    private var partial = ByteBuffer()

    init(limit: Int) { self.limit = limit }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var arrived = unwrapInboundIn(data)
        if partial.readableBytes > 0 { onContinuation() }
        do {
            if partial.readableBytes > 0, try !complete(from: &arrived, context) { return }
            while let length = try length(of: arrived), arrived.readableBytes >= Self.header + length {
                arrived.moveReaderIndex(forwardBy: Self.header)
                hand(on: arrived.readSlice(length: length), context)
            }
        } catch {
            partial = ByteBuffer()
            return context.fireErrorCaught(error)
        }
        partial.writeBuffer(&arrived)
    }

    /// Nil while it is not known.
    private func length(of frame: ByteBuffer) throws -> Int? {
        guard let length: UInt32 = frame.getInteger(at: frame.readerIndex) else { return nil }
        guard length <= limit else { throw FrameTooLong(length: Int(length), limit: limit) }
        return Int(length)
    }

    /// Takes what belongs to the frame that has begun. False where there is still more to come.
    private func complete(from arrived: inout ByteBuffer, _ context: ChannelHandlerContext) throws -> Bool {
        if partial.readableBytes < Self.header {
            take(min(Self.header - partial.readableBytes, arrived.readableBytes), from: &arrived)
        }
        guard let length = try length(of: partial) else { return false }
        let missing = Self.header + length - partial.readableBytes
        // Whoever calls may promise more than will ever come.
        partial.reserveCapacity(minimumWritableBytes: min(missing, Self.reserveLimit))
        take(min(missing, arrived.readableBytes), from: &arrived)
        guard partial.readableBytes == Self.header + length else { return false }
        partial.moveReaderIndex(forwardBy: Self.header)
        hand(on: partial, context)
        partial = ByteBuffer()
        return true
    }

    private func take(_ count: Int, from arrived: inout ByteBuffer) {
        if var piece = arrived.readSlice(length: count) { partial.writeBuffer(&piece) }
    }

    private func hand(on frame: ByteBuffer?, _ context: ChannelHandlerContext) {
        if let frame { context.fireChannelRead(wrapInboundOut(frame)) }
    }
}

struct FrameTooLong: Error, CustomStringConvertible {
    let length: Int
    let limit: Int
    var description: String { "a frame of \(length) bytes exceeds the limit of \(limit) bytes" }
}

extension ByteBuffer {
    /// A frame with its length in front.
    init(framing value: some WireForm) { self.init(framing: nil) { value.append(to: &$0) } }

    init(framing kind: HostFrame, _ values: [some WireForm]) {
        self.init(framing: kind) { $0.append(values) }
    }

    private init(framing kind: HostFrame?, _ append: (inout ByteForm) -> Void) {
        var form = ByteForm(reserving: 256)
        append(&form)
        self.init(framing: kind, form)
    }

    /// A frame of what was written down.
    init(framing kind: HostFrame?, _ form: ByteForm) {
        self.init()
        let length = form.count + (kind == nil ? 0 : 1)
        reserveCapacity(4 + length)
        writeInteger(UInt32(length))
        if let kind { writeInteger(kind.rawValue) }
        form.forEachPiece { $0.withUnsafeBytes { _ = writeBytes($0) } }
    }

    func read<Value: WireForm>(_ type: [Value].Type = [Value].self) throws -> [Value] {
        try withUnsafeReadableBytes { bytes in
            var reader = ByteFormReader(bytes)
            let values: [Value] = try reader.list()
            try reader.end()
            return values
        }
    }

    /// Throws `ByteFormError` where the bytes are no such value. Large payloads in it share this memory, of which they are to
    /// be much: it is held as long as one of them is. Whoever writes to the buffer meanwhile gets other memory.
    func read<Value: WireForm>(_ type: Value.Type = Value.self) throws -> Value {
        try withUnsafeReadableBytes { bytes in
            let isMuch = bytes.count >= max(Payload.largeCount, storageCapacity / 8)
            var reader = isMuch ? ByteFormReader(LentBytes(bytes, of: self)) : ByteFormReader(bytes)
            let value = try Value(from: &reader)
            try reader.end()
            return value
        }
    }
}
