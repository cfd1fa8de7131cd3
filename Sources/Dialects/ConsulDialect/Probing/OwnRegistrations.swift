import NIOCore

extension ConsulServer {
    static let markHeader = "X-Synod-Registration"

    /// Registers services and checks of this node, as if a client had asked for it.
    ///
    /// - Parameters:
    ///   - registrations: JSON, and the path behind `/v1/agent/` that takes it.
    ///   - address: where this process listens for clients.
    /// - Returns: why some were refused, each by the name of what it was about.
    public func register(
        _ registrations: [(path: String, body: String)], at address: SocketAddress, on loop: any EventLoop
    ) async -> [String] {
        var complaints: [String] = []
        let isEverywhere = ["0.0.0.0", "::"].contains(address.ipAddress)
        let host = isEverywhere ? "127.0.0.1" : address.ipAddress ?? ""
        let secret = access.settings.ownTokens["config_file_service_registration"] ?? ""
        for (path, body) in registrations {
            let fields = RequestFields((try? JSONReader.value(in: Array(body.utf8))) ?? .null)
            let own = (try? fields.text("Token")) ?? ""
            let token = own.isEmpty ? secret : own
            let request = JSONValue.object([
                "HTTP": .text(
                    "http://\(host.contains(":") ? "[\(host)]" : host):\(address.port ?? 0)/v1/agent/\(path)"),
                "Method": .text("PUT"), "Body": .text(body),
                "Header": .object([
                    "X-Consul-Token": .texts(token.isEmpty ? [] : [token]),
                    Self.markHeader: .texts([ownMark]),
                ]),
            ])
            guard let probe = try? Probe(request) else { continue }
            var tries = 0
            while let result = try? await probe.run(on: loop).get(), result.status != "passing" {
                tries += 1
                if tries < Self.mostTries, result.output.contains(ConsulFault.noLeader.text) {
                    try? await loop.scheduleTask(in: .seconds(1)) {}.futureResult.get()
                    continue
                }
                complaints.append("\((try? fields.text("Name")) ?? "(unnamed)"): \(result.output)")
                break
            }
        }
        return complaints
    }

    private static var mostTries: Int { 20 }
}
