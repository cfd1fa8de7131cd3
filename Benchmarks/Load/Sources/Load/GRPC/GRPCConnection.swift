/// An HTTP/2 connection for unary and streaming gRPC calls with small requests and responses of any size.
///
/// `EtcdConnection` serves the closed-loop benchmarks instead, whose requests are prebuilt and may span frames.
final class GRPCConnection {
    private(set) var isReady = false
    private var socket: Socket
    private var calls: [UInt32: GRPCCall] = [:]
    private var nextStream: UInt32 = 1
    private var maxStreams = 1_000
    private var sendWindow = Frame.firstWindow
    private var unacknowledgedBytes = 0
    /// The last trailers that reported success. Equal bytes need no decoding, because there is no dynamic table.
    private var successTrailers: [UInt8] = []

    init(host: String, port: Int) throws(Failure) {
        socket = try Socket(host: host, port: port)
        Frame.greeting.withUnsafeBytes { socket.output.append($0) }
    }

    var descriptor: Int32 { socket.descriptor }
    var hasOutput: Bool { !socket.output.isEmpty }
    /// Whether the server's limits allow another call with a request of any size.
    var canCall: Bool { calls.count < maxStreams && sendWindow >= Frame.smallestMaxFrame }

    func flush() throws(Failure) { try socket.flush() }

    // MARK: Sending

    /// Starts a call with one request. The request leaves with the next `flush`.
    func call(
        _ method: GRPCMethod, request: (inout ProtobufWriter) -> Void,
        onMessage: @escaping GRPCCall.MessageHandler, onEnd: GRPCCall.EndHandler? = nil
    ) {
        send(on: open(method, onMessage: onMessage, onEnd: onEnd), isLast: true, request)
    }

    /// Starts a call whose requests follow with `send`, and returns its stream.
    func open(_ method: GRPCMethod, onMessage: @escaping GRPCCall.MessageHandler, onEnd: GRPCCall.EndHandler?)
        -> UInt32
    {
        let stream = nextStream
        nextStream += 2
        calls[stream] = GRPCCall(method, onMessage: onMessage, onEnd: onEnd)
        method.headerBlock.withUnsafeBytes { write(.headers, flags: Frame.endHeaders, stream: stream, $0) }
        return stream
    }

    /// The stream's own window is not tracked: a call sends either one frame or a few bytes a second.
    func send(on stream: UInt32, isLast: Bool = false, _ request: (inout ProtobufWriter) -> Void) {
        let frame = socket.output.room(Frame.headBytes + GRPCCall.prefixBytes + ProtobufWriter.capacity)
        var writer = ProtobufWriter(base: frame + Frame.headBytes + GRPCCall.prefixBytes)
        request(&writer)
        let length = GRPCCall.prefixBytes + writer.count
        Self.storeHeader(
            at: frame, .data, flags: isLast ? Frame.endStream : 0, stream: stream, length: length)
        frame.storeBytes(of: 0, toByteOffset: Frame.headBytes, as: UInt8.self)
        frame.storeBytes(
            of: UInt32(writer.count).bigEndian, toByteOffset: Frame.headBytes + 1, as: UInt32.self)
        socket.output.fill(Frame.headBytes + length)
        sendWindow -= length
    }

    private func write(
        _ kind: Frame.Kind, flags: UInt8 = 0, stream: UInt32 = 0, _ payload: UnsafeRawBufferPointer
    ) {
        let frame = socket.output.room(Frame.headBytes)
        Self.storeHeader(at: frame, kind, flags: flags, stream: stream, length: payload.count)
        socket.output.fill(Frame.headBytes)
        socket.output.append(payload)
    }

    private static func storeHeader(
        at frame: UnsafeMutableRawPointer, _ kind: Frame.Kind, flags: UInt8, stream: UInt32, length: Int
    ) {
        frame.storeBytes(of: (UInt32(length) << 8 | UInt32(kind.rawValue)).bigEndian, as: UInt32.self)
        frame.storeBytes(of: flags, toByteOffset: 4, as: UInt8.self)
        frame.storeBytes(of: stream.bigEndian, toByteOffset: 5, as: UInt32.self)
    }

    // MARK: Receiving

    /// Reads from the socket once, and runs the handlers of the calls.
    func receive() throws {
        guard try socket.receive() else { return }
        while socket.input.count >= Frame.headBytes {
            let bytes = socket.input.bytes
            let length = Int(bytes.word(0) >> 8)
            guard bytes.count >= Frame.headBytes + length else { break }
            try onFrame(
                Frame.Kind(rawValue: bytes[3]), flags: bytes[4], stream: bytes.word(5) & 0x7FFF_FFFF,
                bytes.part(Frame.headBytes, length))
            socket.input.drop(Frame.headBytes + length)
        }
    }

    private func onFrame(_ kind: Frame.Kind?, flags: UInt8, stream: UInt32, _ payload: UnsafeRawBufferPointer)
        throws
    {
        switch kind {
        case .data: try onData(payload, flags: flags, stream: stream)
        case .headers where flags & Frame.endStream != 0: try onTrailers(payload, stream: stream)
        case .settings where flags & Frame.acknowledged == 0: onSettings(payload)
        case .ping where flags & Frame.acknowledged == 0: write(.ping, flags: Frame.acknowledged, payload)
        case .windowUpdate where stream == 0 && payload.count == 4:
            sendWindow += Int(payload.word(0) & 0x7FFF_FFFF)
        case .resetStream:
            if let call = calls[stream] { throw Failure("the server reset a call of \(call.method.name)") }
        case .goAway:
            throw Failure("the server sent GOAWAY: \(String(decoding: payload.dropFirst(8), as: UTF8.self))")
        default: break
        }
    }

    private func onData(_ payload: UnsafeRawBufferPointer, flags: UInt8, stream: UInt32) throws {
        guard let call = calls[stream], flags & (Frame.padded | Frame.endStream) == 0 else {
            throw Failure("the server sent an unexpected DATA frame on stream \(stream)")
        }
        acknowledge(payload.count, total: &unacknowledgedBytes, stream: 0)
        acknowledge(payload.count, total: &call.unacknowledgedBytes, stream: stream)
        try call.receive(payload)
    }

    private func acknowledge(_ count: Int, total: inout Int, stream: UInt32) {
        total += count
        guard total > Frame.largestWindow / 2 else { return }
        Frame.bytes(UInt32(total)).withUnsafeBytes { write(.windowUpdate, stream: stream, $0) }
        total = 0
    }

    private func onTrailers(_ payload: UnsafeRawBufferPointer, stream: UInt32) throws {
        guard let call = calls.removeValue(forKey: stream) else {
            throw Failure("the server ended stream \(stream), which has no call")
        }
        if successTrailers.isEmpty || !payload.elementsEqual(successTrailers) {
            let trailers = try HeaderBlock(payload)
            guard trailers.grpcStatus == "0" else {
                let status = trailers.grpcStatus ?? "missing"
                return try call.end(
                    GRPCError(method: call.method.name, status: status, message: trailers.grpcMessage ?? ""))
            }
            successTrailers = Array(payload)
        }
        try call.end(nil)
    }

    private func onSettings(_ payload: UnsafeRawBufferPointer) {
        for offset in stride(from: 0, to: payload.count - 5, by: 6) {
            let setting = Frame.Setting(rawValue: UInt16(payload[offset]) << 8 | UInt16(payload[offset + 1]))
            if setting == .maxConcurrentStreams {
                maxStreams = min(maxStreams, Int(payload.word(offset + 2)))
            }
        }
        write(.settings, flags: Frame.acknowledged, UnsafeRawBufferPointer(start: nil, count: 0))
        isReady = true
    }
}
