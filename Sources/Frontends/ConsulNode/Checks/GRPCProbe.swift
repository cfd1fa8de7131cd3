import Automata
import ConsulWire
import GRPC
import NIOCore

/// Asks a server how well it is, or one of its services, by gRPC's health checking protocol: `HOST:PORT[/SERVICE]`.
struct GRPCProbe: Sendable {
    /// `HealthCheckResponse.ServingStatus`, by its numbers.
    private static let statuses = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"]

    private let target: String
    private let address: (host: String, port: Int)
    private let service: [UInt8]
    private let encryption: ProbeEncryption?

    init(_ target: String, _ fields: RequestFields) throws(ConsulFault) {
        self.target = target
        let server = target.prefix { $0 != "/" }
        address = try Probe.address(String(server), in: "GRPC")
        service = Array(target[server.endIndex...].utf8.dropFirst())
        encryption =
            fields.value["GRPCUseTLS"] == .flag(true) ? try ProbeEncryption(fields, protocols: ["h2"]) : nil
    }

    /// `HealthCheckRequest`: the service as field 1, behind its length.
    private var request: [UInt8] {
        var bytes: [UInt8] = [0x0A]
        bytes.appendString(service)
        return bytes
    }

    func run(on loop: any EventLoop, timeout: TimeAmount) -> EventLoopFuture<Probe.Result> {
        var encrypt: (@Sendable (any Channel) throws -> Void)?
        if let encryption { encrypt = { try encryption.encrypt($0, host: address.host) } }
        return GRPCRequest.ask(
            request, of: "/grpc.health.v1.Health/Check", host: address.host, port: address.port, on: loop,
            within: timeout, encrypt: encrypt
        ).map { result(of: $0) }.recover { error in
            let reason = error as? ChannelError == .eof ? "no answer" : Probe.reason(of: error)
            return Probe.Result(status: "critical", output: "gRPC check \(target): \(reason)")
        }
    }

    private func result(of answer: GRPCRequest.Answer) -> Probe.Result {
        guard answer.status.code == .ok else {
            return .init(
                status: "critical",
                output: "rpc error: code = \(answer.status.code) desc = \(answer.status.message.prefix(1024))"
            )
        }
        // The one field is left out where it is 0.
        let number = answer.message.count >= 2 && answer.message[0] == 0x08 ? Int(answer.message[1]) : 0
        let status = number < Self.statuses.count ? Self.statuses[number] : "\(number)"
        return status == "SERVING"
            ? .init(status: "passing", output: "gRPC check \(target): success")
            : .init(status: "critical", output: "gRPC \(target) serving status: \(status)")
    }
}
