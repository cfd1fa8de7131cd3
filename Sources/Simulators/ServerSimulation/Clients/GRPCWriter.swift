import Automata
import ProtobufWire

/// Encodes what a gRPC client sends on one HTTP/2 connection, beginning with the preface.
struct GRPCWriter {
    enum Frame: UInt8 {
        case data = 0
        case headers = 1
        case reset = 3
        case settings = 4
        case ping = 6
        case windowUpdate = 8
    }

    static let (endStream, acknowledgment, endHeaders): (UInt8, UInt8, UInt8) = (1, 1, 4)
    private static let maxFrameBytes: Int = 16_384

    /// The stream of the latest call.
    private(set) var stream: UInt32 = 1
    private var unsent: [UInt8] = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)

    init() {
        let gibibyte: [UInt8] = [0x40, 0, 0, 0]
        queue(.settings, [0, 4] + gibibyte)
        queue(.windowUpdate, gibibyte)
    }

    mutating func open(_ method: String, requiresLeader: Bool = false) {
        stream += 2
        var fields: [(name: String, value: String)] = [
            (":method", "POST"), (":scheme", "http"), (":path", method), (":authority", "localhost"),
            ("content-type", "application/grpc"), ("te", "trailers"),
        ]
        if requiresLeader { fields.append(("hasleader", "true")) }
        var block: [UInt8] = []
        for (name, value) in fields {
            block.append(0)
            for text: String in [name, value] { block += [UInt8(text.utf8.count)] + text.utf8 }
        }
        queue(.headers, flags: Self.endHeaders, stream: stream, block)
    }

    mutating func write(_ message: [UInt8], isLast: Bool) {
        var prefix: [UInt8] = [0]
        prefix.appendBigEndian(UInt32(message.count))
        var rest: ArraySlice<UInt8> = (prefix + message)[...]
        while !rest.isEmpty {
            let payload: [UInt8] = Array(rest.prefix(Self.maxFrameBytes))
            rest = rest.dropFirst(payload.count)
            queue(.data, flags: isLast && rest.isEmpty ? Self.endStream : 0, stream: stream, payload)
        }
    }

    /// Resets the latest stream with the code CANCEL.
    mutating func cancel() { queue(.reset, stream: stream, [0, 0, 0, 8]) }

    mutating func queue(_ frame: Frame, flags: UInt8 = 0, stream: UInt32 = 0, _ payload: [UInt8]) {
        unsent.appendBigEndian(UInt32(payload.count) << 8 | UInt32(frame.rawValue))
        unsent.append(flags)
        unsent.appendBigEndian(stream)
        unsent += payload
    }

    mutating func takeBytes() -> [UInt8] {
        defer { unsent = [] }
        return unsent
    }
}
