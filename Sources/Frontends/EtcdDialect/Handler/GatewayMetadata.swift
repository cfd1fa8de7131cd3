import GRPC
import NIOHTTP1

extension GRPCMetadata {
    init(gatewayHeaders headers: HTTPHeaders) {
        self.init()
        for (name, value) in headers { add(gatewayHeader: name, value: value) }
    }

    /// A header of HTTP becomes metadata when it is named for that, or is the token or the trace.
    private mutating func add(gatewayHeader name: String, value: String) {
        let name = name.lowercased()
        if name == "authorization" || name == TraceParent.header {
            entries.append((name, value))
        } else if name == "x-consul-token" {
            // Consul's administrators may perform cluster-wide operations here too.
            entries.append(("authorization", value))
        } else if name.hasPrefix("grpc-metadata-") {
            entries.append((String(name.dropFirst(14)), value))
        }
    }
}
