import NIOCore

/// The server's side of a yamux session, which multiplexes streams on one connection. It is a value without I/O.
///
///     version (1 byte)   type (1)   flags (2)   stream (4)   length (4)   data
///
/// Each direction of a stream has a window, so an agent that does not read one response delays no other. Only the agent
/// opens streams, and it closes both directions at once.
struct YamuxSession {
    enum Event: Equatable {
        case received(ByteBuffer, stream: UInt32)
        /// Everything that had to wait for the stream's window is now in `output`.
        case drained(stream: UInt32)
        case closed(stream: UInt32)
    }

    private enum Kind: UInt8 { case data, windowUpdate, ping, goAway }
    private enum Flag: UInt16 {
        case none = 0
        case syn = 1
        case ack = 2
        case fin = 4
        case reset = 8
    }

    private struct Stream {
        var sendWindow: Int = YamuxSession.windowBytes
        var receiveWindow: Int = YamuxSession.windowBytes
        var unsent: [ByteBuffer] = []
    }

    static let windowBytes: Int = 256 << 10
    /// An agent has one stream for each request in progress. Further streams are reset.
    static let maxStreams: Int = 16_384
    /// What a stream and its blocking query count against the memory limit.
    private static let bytesPerStream: Int = 4 << 10

    /// The frames to write, which the caller removes.
    var output = ByteBuffer()
    private var input = ByteBuffer()
    private var streams: [UInt32: Stream] = [:]
    private(set) var unsentBytes: Int = 0

    var hasPartialFrame: Bool { input.readableBytes > 0 }
    var heldBytes: Int { input.readableBytes + unsentBytes + streams.count * Self.bytesPerStream }
    func isSending(on id: UInt32) -> Bool { streams[id]?.unsent.isEmpty == false }

    /// After an error, the connection must be closed.
    mutating func receive(_ bytes: ByteBuffer) throws(RPCFailure) -> [Event] {
        input.writeImmutableBuffer(bytes)
        var events: [Event] = []
        while try readFrame(&events) {}
        if hasPartialFrame { input.discardReadBytes() } else { input = ByteBuffer() }
        return events
    }

    mutating func send(_ pieces: [ByteBuffer], on id: UInt32) {
        guard streams[id] != nil else { return }
        for piece in pieces where piece.readableBytes > 0 {
            streams[id]?.unsent.append(piece)
            unsentBytes += piece.readableBytes
        }
        writeUnsent(of: id)
    }

    /// Lets the agent send more. Call it when everything that the stream has received is consumed.
    mutating func replenishWindow(of id: UInt32) {
        guard let window: Int = streams[id]?.receiveWindow, window <= Self.windowBytes / 2 else { return }
        streams[id]?.receiveWindow = Self.windowBytes
        write(.windowUpdate, .none, id, Self.windowBytes - window)
    }

    private mutating func readFrame(_ events: inout [Event]) throws(RPCFailure) -> Bool {
        var rest: ByteBuffer = input
        guard
            let (version, type, flags, id, size) = rest.readMultipleIntegers(
                as: (UInt8, UInt8, UInt16, UInt32, UInt32).self)
        else { return false }
        let length = Int(size)
        guard version == 0, let kind = Kind(rawValue: type) else { throw RPCFailure("invalid yamux frame") }
        guard kind != .data || length <= streams[id]?.receiveWindow ?? Self.windowBytes else {
            throw RPCFailure("a yamux frame exceeds its stream's window")
        }
        guard let data: ByteBuffer = rest.readSlice(length: kind == .data ? length : 0) else { return false }
        input = rest
        func has(_ flag: Flag) -> Bool { flags & flag.rawValue != 0 }
        if kind == .ping, has(.syn) { write(.ping, .ack, 0, length) }
        guard kind == .data || kind == .windowUpdate else { return true }
        if has(.syn) { try open(id) }
        // Frames can still be on their way when a stream is reset.
        guard let stream: Stream = streams[id] else { return true }
        if has(.fin) || has(.reset) {
            if !has(.reset) { write(.windowUpdate, .fin, id, 0) }
            for piece in stream.unsent { unsentBytes -= piece.readableBytes }
            streams[id] = nil
            events.append(.closed(stream: id))
        } else if kind == .data {
            streams[id]?.receiveWindow -= length
            events.append(.received(data, stream: id))
        } else {
            streams[id]?.sendWindow = min(stream.sendWindow + length, Int(UInt32.max))
            writeUnsent(of: id)
            if !stream.unsent.isEmpty, !isSending(on: id) { events.append(.drained(stream: id)) }
        }
        return true
    }

    private mutating func open(_ id: UInt32) throws(RPCFailure) {
        guard id % 2 == 1, streams[id] == nil else { throw RPCFailure("invalid yamux stream ID") }
        guard streams.count < Self.maxStreams else { return write(.windowUpdate, .reset, id, 0) }
        streams[id] = Stream()
        write(.windowUpdate, .ack, id, 0)
    }

    private mutating func writeUnsent(of id: UInt32) {
        guard var stream: Stream = streams[id] else { return }
        var count: Int = min(stream.sendWindow, stream.unsent.reduce(0) { $0 + $1.readableBytes })
        guard count > 0 else { return }
        write(.data, .none, id, count)
        stream.sendWindow -= count
        unsentBytes -= count
        while count > 0,
            let part = stream.unsent[0].readSlice(length: min(count, stream.unsent[0].readableBytes))
        {
            count -= output.writeImmutableBuffer(part)
            if stream.unsent[0].readableBytes == 0 { stream.unsent.removeFirst() }
        }
        streams[id] = stream
    }

    private mutating func write(_ kind: Kind, _ flag: Flag, _ id: UInt32, _ length: Int) {
        output.writeMultipleIntegers(UInt8(0), kind.rawValue, flag.rawValue, id, UInt32(length))
    }
}
