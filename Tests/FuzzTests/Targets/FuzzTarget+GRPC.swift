import Automata
import GRPC
import HTTP

extension FuzzTarget {
    /// The input is the HTTP/2 frames after the client's preface. The first byte sets the size of the reads.
    static let grpc: FuzzTarget = FuzzTarget(name: "grpc") {
        ClientFrames.conversations
    } parse: { input in
        guard let first = input.first else { throw RefusedInput() }
        var settings = GRPCSettings()
        settings.maxMessageBytes = 100_000
        let service = EchoService()
        let session = HTTP2Session(settings: settings, service: service)
        ClientFrames.preface.withUnsafeBytes { session.receive($0) }
        var rest = input.dropFirst()
        while !rest.isEmpty {
            rest.prefix(Int(first) + 1).withUnsafeBytes { session.receive($0) }
            rest = rest.dropFirst(Int(first) + 1)
            session.receiveComplete()
            session.fillOutput(limit: 1 << 16)
            session.clearOutput()
            session.notifyDrained()
            session.now += 1_000_000
            session.onDeadline()
        }
        session.close()
        try BrokenInvariant.unless(
            session.openStreams == 0 && session.queuedBytes == 0, "a closed session holds streams or bytes")
        if service.messages == 0 { throw RefusedInput() }
    }
}

private enum ClientFrames {
    static let preface: [UInt8] =
        Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + frame(type: 4, stream: 0, [])

    static var conversations: [[UInt8]] {
        let (endStream, endHeaders): (UInt8, UInt8) = (1, 4)
        let head = headers([("grpc-timeout", "1S"), ("token", "t")])
        let unary = [
            frame(type: 1, flags: endHeaders, head), frame(type: 0, flags: endStream, message([1, 2, 3])),
        ]
        let split = [
            frame(type: 1, Array(head[..<20])), frame(type: 9, flags: endHeaders, Array(head[20...])),
            frame(type: 0, [0, 0, 0]), frame(type: 0, [0, 1, 7] + message([])),
            frame(type: 6, stream: 0, [1, 2, 3, 4, 5, 6, 7, 8]), frame(type: 8, [0, 0, 1, 0]),
            frame(type: 3, [0, 0, 0, 8]), frame(type: 7, stream: 0, [0, 0, 0, 0, 0, 0, 0, 0]),
        ]
        let compressed = [
            frame(type: 1, flags: endHeaders, headers([("grpc-encoding", "gzip")])),
            frame(type: 0, flags: endStream, message(Gzip.compress([1, 2, 3]), isCompressed: true)),
        ]
        return [unary, split, compressed].map { [60] + $0.joined() }
    }

    private static func frame(type: UInt8, flags: UInt8 = 0, stream: UInt32 = 1, _ body: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(UInt32(body.count) << 8 | UInt32(type))
        bytes.append(flags)
        bytes.appendBigEndian(stream)
        return bytes + body
    }

    /// Encodes the fields as HPACK literals, so that a mutation changes their text directly.
    private static func headers(_ more: [(String, String)]) -> [UInt8] {
        let usual = [
            (":method", "POST"), (":scheme", "http"), (":path", "/a.B/C"), (":authority", "x"),
            ("content-type", "application/grpc"), ("te", "trailers"),
        ]
        var bytes: [UInt8] = []
        for (name, value) in usual + more {
            bytes.append(0x40)
            bytes.appendString(Array(name.utf8))
            bytes.appendString(Array(value.utf8))
        }
        return bytes
    }

    private static func message(_ body: [UInt8], isCompressed: Bool = false) -> [UInt8] {
        var bytes: [UInt8] = [isCompressed ? 1 : 0]
        bytes.appendBigEndian(UInt32(body.count))
        return bytes + body
    }
}

private final class EchoService: GRPCService {
    var messages: Int = 0

    func open(_ call: any GRPCCall, path: String, metadata: GRPCMetadata) -> (any GRPCReceiver)? {
        path.hasPrefix("/a.") ? Echo(call, of: self) : nil
    }

    func readComplete() {}
    func closed() {}

    private final class Echo: GRPCReceiver {
        private let call: any GRPCCall
        private let service: EchoService

        init(_ call: any GRPCCall, of service: EchoService) { (self.call, self.service) = (call, service) }

        func received(_ message: UnsafeRawBufferPointer) {
            service.messages += 1
            call.send(message)
        }

        func halfClosed() { call.finish(.ok) }
        func cancelled() {}
        func drained() {}
    }
}
