/// A connection over HTTP/1.1 to a server for Consul's clients: one request after the other.
final class ConsulConnection: Connection {
    enum Operation: String, CaseIterable {
        case put, get
        case consistentGet = "consistent-get"
    }

    let isGreeted = true
    private(set) var hasLeft = false
    private var socket: Socket
    private let operation: Operation
    private let request: [UInt8]
    private let digits: Range<Int>
    /// Of an answer with a whole value in base64.
    private let leastBytes: Int
    private var inFlight: (draw: Workload.Draw, begun: UInt64)?

    init(_ socket: consuming Socket, _ operation: Operation, _ options: Options) {
        self.socket = socket
        self.operation = operation
        let name = Name(options)
        let line = Array("\(operation == .put ? "PUT" : "GET") /v1/kv/".utf8)
        digits = line.count + name.digits.lowerBound..<line.count + name.digits.upperBound
        let value = operation == .put ? [UInt8](repeating: UInt8(ascii: "v"), count: options.valueBytes) : []
        let length = operation == .put ? "Content-Length: \(value.count)\r\n" : ""
        let query = operation == .consistentGet ? "?consistent" : ""
        request =
            line + name.bytes + Array("\(query) HTTP/1.1\r\nHost: \(options.host)\r\n\(length)\r\n".utf8)
            + value
        leastBytes = operation == .put ? 4 : options.valueBytes / 3 * 4
    }

    var descriptor: Int32 { socket.descriptor }
    var hasOutput: Bool { !socket.output.isEmpty }

    func send(_ workload: Workload, now: UInt64) {
        guard inFlight == nil, let draw = workload.next() else { return }
        inFlight = (draw, now)
        let place = socket.output.room(request.count)
        request.withUnsafeBytes { place.copyMemory(from: $0.baseAddress!, byteCount: $0.count) }
        Name.write(draw.key, digits, of: place)
        socket.output.fill(request.count)
    }

    func flush() throws(Failure) { try socket.flush() }
    func leave() { hasLeft = true }

    func receive(_ workload: Workload) throws(Failure) {
        guard try socket.receive(), let (count, body) = try answer() else { return }
        guard let (draw, begun) = inFlight else {
            throw Failure("the server answered where nothing was in flight")
        }
        let isGood = operation == .put ? body.starts(with: "true".utf8) : body.count >= leastBytes
        guard isGood else {
            throw Failure("\(operation) got \(String(decoding: body.prefix(200), as: UTF8.self))")
        }
        workload.finish(draw, bytes: body.count, nanoseconds: monotonicNanoseconds() - begun)
        socket.input.drop(count)
        inFlight = nil
    }

    /// The bytes of the answer, and its body; nil while it is not whole.
    private func answer() throws(Failure) -> (Int, UnsafeRawBufferPointer)? {
        let bytes = socket.input.bytes
        guard let head = Self.end(of: bytes) else { return nil }
        // By bytes: as text the head takes longer to read than a server takes to answer.
        guard bytes.starts(with: Self.success), let count = Self.length(in: bytes.part(0, head)) else {
            throw Failure("\(operation) got \(String(decoding: bytes.prefix { $0 != 0x0D }, as: UTF8.self))")
        }
        guard bytes.count >= head + count else { return nil }
        return (head + count, bytes.part(head, count))
    }

    private static let success = Array("HTTP/1.1 200 ".utf8)
    private static let lengthName = Array("content-length:".utf8)

    private static func length(in head: UnsafeRawBufferPointer) -> Int? {
        for place in head.indices where head[place] == 0x0A {
            let line = head[(place + 1)...]
            guard line.starts(with: lengthName, by: { $0 | 0x20 == $1 }) else { continue }
            let digits = line.dropFirst(lengthName.count).drop { $0 == 0x20 }.prefix {
                (0x30...0x39).contains($0)
            }
            return (1...9).contains(digits.count) ? digits.reduce(0) { 10 * $0 + Int($1 - 0x30) } : nil
        }
        return nil
    }

    private static func end(of bytes: UnsafeRawBufferPointer) -> Int? {
        guard bytes.count >= 4 else { return nil }
        for place in 0...bytes.count - 4 where bytes.word(place) == 0x0D0A_0D0A { return place + 4 }
        return nil
    }
}
