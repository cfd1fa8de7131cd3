/// A gRPC method, as the HPACK block of its request headers. The block refers only to the static table.
struct GRPCMethod {
    let name: String
    let headerBlock: [UInt8]

    init(_ name: String) {
        func literal(_ text: String) -> [UInt8] { [UInt8(text.utf8.count)] + Array(text.utf8) }
        let fields: [[UInt8]] = [
            [0x83, 0x86, 0x01], literal("localhost"), [0x04], literal("/etcdserverpb.\(name)"),
            [0x0F, 31 - 15], literal("application/grpc"), [0x00], literal("te"), literal("trailers"),
        ]
        self.name = name
        headerBlock = Array(fields.joined())
    }
}

/// A call ended with a status other than OK.
struct GRPCError: Error {
    let method: String
    let status: String
    let message: String

    var isCompacted: Bool { status == "11" }
    var isUnimplemented: Bool { status == "12" }
    /// DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED and UNAVAILABLE are how a server rejects too much load.
    var isOverload: Bool { ["4", "8", "14"].contains(status) }
    var text: String { "\(method) failed with gRPC status \(status): \(message)" }
}

/// Assembles the response messages of one call from DATA frames.
final class GRPCCall {
    /// The bytes are valid only until the handler returns.
    typealias MessageHandler = (UnsafeRawBufferPointer) throws -> Void
    typealias EndHandler = (GRPCError?) throws -> Void

    static let prefixBytes = 5

    let method: GRPCMethod
    /// Received bytes that have not been returned to the stream's flow-control window.
    var unacknowledgedBytes = 0
    private let onMessage: MessageHandler
    private let onEnd: EndHandler?
    private var partial: [UInt8] = []
    private var messageCount = 0

    /// A call without an end handler must succeed with exactly one message.
    init(_ method: GRPCMethod, onMessage: @escaping MessageHandler, onEnd: EndHandler?) {
        self.method = method
        self.onMessage = onMessage
        self.onEnd = onEnd
    }

    func receive(_ payload: UnsafeRawBufferPointer) throws {
        if partial.isEmpty {
            partial.append(contentsOf: payload[try deliver(payload)...])
        } else {
            partial.append(contentsOf: payload)
            let used = try partial.withUnsafeBytes(deliver)
            if used > 0 { partial.removeFirst(used) }
        }
        // Growing step by step to a page of many megabytes would stall the requests that are due meanwhile.
        if partial.count >= Self.prefixBytes {
            let length = partial.withUnsafeBytes { Int($0.word(1)) }
            partial.reserveCapacity(Self.prefixBytes + length + Frame.smallestMaxFrame)
        }
    }

    func end(_ error: GRPCError?) throws {
        if error == nil, !partial.isEmpty { throw Failure("\(method.name) ended inside a message") }
        if let onEnd { return try onEnd(error) }
        if let error { throw error }
        guard messageCount == 1 else { throw Failure("\(method.name) returned \(messageCount) messages") }
    }

    /// Handles the complete messages, and returns their size.
    private func deliver(_ bytes: UnsafeRawBufferPointer) throws -> Int {
        var position = 0
        while bytes.count - position >= Self.prefixBytes {
            let length = Int(bytes.word(position + 1))
            guard bytes.count - position - Self.prefixBytes >= length else { break }
            messageCount += 1
            try onMessage(bytes.part(position + Self.prefixBytes, length))
            position += Self.prefixBytes + length
        }
        return position
    }
}
