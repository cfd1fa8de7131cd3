import ConsulWire
import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import TextForms

/// How a node finds out how well something is.
package struct Probe: Sendable {
    enum Way: Sendable {
        case connection(TCPProbe)
        case packet(PacketProbe)
        case request(HTTPProbe)
        case call(GRPCProbe)
        case script(ScriptProbe)
        /// What the catalog says of somebody else, which whoever runs this looks up.
        case alias(AliasProbe)
    }

    struct Result: Equatable, Sendable {
        let status: String
        let output: String
    }

    let way: Way
    let timeout: TimeAmount

    private static let usualTimeout = TimeAmount.seconds(10)
    private static let usualScriptTimeout = TimeAmount.seconds(30)
    /// Keeps deadlines far from the range of their integer type.
    private static let maxTimeout: TimeAmount = .hours(24 * 365)

    /// As a client has registered it. Throws a sentence that says why nothing can be found out so.
    init(_ definition: JSONValue) throws(ConsulFault) {
        let fields = RequestFields(definition)
        let span = GoDuration.nanoseconds(try fields.span("Timeout")) ?? 0
        let arguments = try fields.arguments()
        let usual = arguments.isEmpty ? Self.usualTimeout : Self.usualScriptTimeout
        timeout = span > 0 ? min(.nanoseconds(span), Self.maxTimeout) : usual
        let (node, service) = (try fields.text("AliasNode") ?? "", try fields.text("AliasService") ?? "")
        if try fields.text("HTTP") ?? "" != "" {
            way = .request(try HTTPProbe(fields))
        } else if let (host, port) = try Self.address("TCP", fields) {
            way = .connection(try TCPProbe(host: host, port: port, fields))
        } else if let (host, port) = try Self.address("UDP", fields) {
            way = .packet(PacketProbe(host: host, port: port))
        } else if let target = try fields.text("GRPC"), !target.isEmpty {
            way = .call(try GRPCProbe(target, fields))
        } else if !arguments.isEmpty {
            way = .script(ScriptProbe(arguments: arguments, outputLimit: try fields.outputLimit()))
        } else if !node.isEmpty || !service.isEmpty {
            way = .alias(AliasProbe(node: node, service: service))
        } else {
            way = .request(try HTTPProbe(fields))
        }
    }

    /// Nil where the field is not there.
    private static func address(
        _ field: String, _ fields: RequestFields
    ) throws(ConsulFault) -> (host: String, port: Int)? {
        guard let address = try fields.text(field), !address.isEmpty else { return nil }
        return try Self.address(address, in: field)
    }

    package static func address(_ address: String, in field: String) throws(ConsulFault) -> (
        host: String, port: Int
    ) {
        guard let colon = address.lastIndex(of: ":"),
            let port: Int = port(address[colon...].dropFirst(), protocol: field == "UDP" ? "udp" : "tcp"),
            (1...65_535).contains(port)
        else { throw ConsulFault(.badRequest, "Invalid check: \(field) is not a valid address: \(address)") }
        let host: Substring = address[..<colon].drop { $0 == "[" }.prefix { $0 != "]" }
        return (host.isEmpty ? "127.0.0.1" : String(host), port)
    }

    /// As in Go, a port is a number or a name in `/etc/services`.
    private static func port(_ text: Substring, protocol name: String) -> Int? {
        if let number: Int = Int(text) { return number }
        var entry: servent = servent()
        var found: UnsafeMutablePointer<servent>?
        var buffer: [CChar] = Array(repeating: 0, count: 4096)
        getservbyname_r(text.lowercased(), name, &entry, &buffer, buffer.count, &found)
        return found == nil ? nil : Int(UInt16(bigEndian: UInt16(truncatingIfNeeded: entry.s_port)))
    }

    func run(on loop: any EventLoop) -> EventLoopFuture<Result> {
        switch way {
        case .connection(let connection): return connection.run(on: loop, timeout: timeout)
        case .request(let request): return request.run(on: loop, timeout: timeout)
        case .call(let call): return call.run(on: loop, timeout: timeout)
        case .packet(let packet): return packet.run(on: loop, timeout: timeout)
        case .script(let script): return script.run(on: loop, timeout: timeout)
        case .alias: preconditionFailure("what the catalog says is not run")
        }
    }

    /// In the words of Go's library.
    static func reason(of error: any Error) -> String {
        if error is NIOConnectionError, let one = (error as? NIOConnectionError)?.connectionErrors.first {
            return reason(of: one.error)
        }
        if case .connectTimeout? = error as? ChannelError { return "i/o timeout" }
        if let error = error as? IOError {
            return error.errnoCode == ECONNREFUSED ? "connect: connection refused" : "connect: \(error)"
        }
        return "\(error)"
    }
}

extension RequestFields {
    /// A check's `OutputMaxSize` in bytes. It can only lower the agent's limit.
    func outputLimit() throws(ConsulFault) -> Int {
        try number("OutputMaxSize").flatMap { $0 > 0 ? Int(clamping: $0) : nil } ?? .max
    }
}
