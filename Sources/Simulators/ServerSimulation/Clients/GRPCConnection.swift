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

    let server: Machine
    private let connection: Connection
    private var writer = GRPCWriter()
    private var method: String = ""
    private var received: [UInt8] = []

    init(_ client: ClientProcess, port: UInt64) async throws {
        server = client.anyServer()
        connection = try await Connection(client, to: server, port: port)
    }

    var departure: Instant { connection.departure }

    func open(_ method: String, requiresLeader: Bool = false) {
        (self.method, received) = (method, [])
        writer.open(method, requiresLeader: requiresLeader)
    }

    func send(isLast: Bool = false, _ fields: (inout ProtobufWriter) -> Void) {
        writer.write(ProtobufWriter.message(fields), isLast: isLast)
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
                    writer.queue(.ping, Array(repeating: 0, count: 8))
                    flush()
                }
                connection.deadline = min(deadline, World.now + interval)
            }
            let head: [UInt8] = try await connection.read(9)
            let payload: [UInt8] = try await connection.read(Int(head[..<3].bigEndianNumber))
            guard let frame = GRPCWriter.Frame(rawValue: head[3]) else { continue }
            let isOurs: Bool = head[5...].bigEndianNumber == writer.stream
            switch frame {
            case .data where isOurs: received += payload
            case .reset where isOurs, .headers where isOurs && head[4] & GRPCWriter.endStream != 0:
                throw RequestFailure("\(method) has ended with an error")
            case .settings where head[4] == 0, .ping where head[4] == 0:
                writer.queue(frame, flags: GRPCWriter.acknowledgment, frame == .ping ? payload : [])
                flush()
            default: break
            }
        }
    }

    private func flush() { connection.send(writer.takeBytes()) }
}
