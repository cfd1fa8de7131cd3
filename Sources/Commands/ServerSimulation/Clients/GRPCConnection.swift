import Automata
import ProtobufWire

/// As much of gRPC over HTTP/2 as one call at a time needs. A call that ends without a message has failed, so response headers
/// are not decoded.
@Simulated final class GRPCConnection {
    /// A protobuf message, read by field number.
    struct Message {
        private var fields: [ProtobufReader.Field] = []

        init(_ bytes: ArraySlice<UInt8>) {
            var reader = ProtobufReader(bytes)
            while let field: ProtobufReader.Field = try? reader.next() { fields.append(field) }
        }

        subscript(field: Int) -> Message { all(field).first ?? Message([]) }
        func all(_ field: Int) -> [Message] {
            fields.filter { $0.number == field }.map { Message($0.contents) }
        }
        func number(_ field: Int) -> UInt64 { fields.first { $0.number == field }?.unsigned ?? 0 }
        func text(_ field: Int) -> String { fields.first { $0.number == field }?.text ?? "" }
    }

    private enum Frame: UInt8 {
        case data = 0
        case headers = 1
        case reset = 3
        case settings = 4
        case ping = 6
        case windowUpdate = 8
    }

    private static let (endStream, acknowledgment, endHeaders): (UInt8, UInt8, UInt8) = (1, 1, 4)
    private static let maxFrameBytes: Int = 16_384

    let server: Machine
    private let connection: Connection
    private var stream: UInt32 = 1
    private var method: String = ""
    private var unsent: [UInt8] = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
    private var received: [UInt8] = []

    init(_ client: ClientProcess, port: UInt64) async throws {
        server = client.anyServer()
        connection = try await Connection(client, to: server, port: port)
        let gibibyte: [UInt8] = [0x40, 0, 0, 0]
        queue(.settings, [0, 4] + gibibyte)
        queue(.windowUpdate, gibibyte)
    }

    var departure: Instant { connection.departure }

    func open(_ method: String, requiresLeader: Bool = false) {
        (stream, self.method, received) = (stream + 2, method, [])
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

    func send(isLast: Bool = false, _ fields: (inout ProtobufWriter) -> Void) {
        let message: [UInt8] = ProtobufWriter.message(fields)
        var prefix: [UInt8] = [0]
        prefix.appendBigEndian(UInt32(message.count))
        var rest: ArraySlice<UInt8> = (prefix + message)[...]
        while !rest.isEmpty {
            let payload: [UInt8] = Array(rest.prefix(Self.maxFrameBytes))
            rest = rest.dropFirst(payload.count)
            queue(.data, flags: isLast && rest.isEmpty ? Self.endStream : 0, stream: stream, payload)
        }
        flush()
    }

    /// - Parameter interval: As with gRPC's keepalive, the call fails if a ping after that much silence gets no response.
    func receive(within timeout: TimeSpan, pingingEvery interval: TimeSpan? = nil) async throws -> Message {
        let deadline: Instant = World.now + timeout
        connection.deadline = deadline
        while true {
            let end: Int = 5 + Int(received.prefix(5).dropFirst().bigEndianNumber)
            if received.count >= end {
                defer { received.removeFirst(end) }
                return Message(received[5..<end])
            }
            if let interval {
                if await !connection.hasInput(before: World.now + interval) {
                    queue(.ping, Array(repeating: 0, count: 8))
                    flush()
                }
                connection.deadline = min(deadline, World.now + interval)
            }
            let head: [UInt8] = try await connection.read(9)
            let payload: [UInt8] = try await connection.read(Int(head[..<3].bigEndianNumber))
            guard let frame = Frame(rawValue: head[3]) else { continue }
            let isOurs: Bool = head[5...].bigEndianNumber == stream
            switch frame {
            case .data where isOurs: received += payload
            case .reset where isOurs, .headers where isOurs && head[4] & Self.endStream != 0:
                throw RequestFailure("\(method) has ended with an error")
            case .settings where head[4] == 0, .ping where head[4] == 0:
                queue(frame, flags: Self.acknowledgment, frame == .ping ? payload : [])
                flush()
            default: break
            }
        }
    }

    private func queue(_ frame: Frame, flags: UInt8 = 0, stream: UInt32 = 0, _ payload: [UInt8]) {
        unsent.appendBigEndian(UInt32(payload.count) << 8 | UInt32(frame.rawValue))
        unsent.append(flags)
        unsent.appendBigEndian(stream)
        unsent += payload
    }

    private func flush() {
        connection.send(unsent)
        unsent = []
    }
}
