import Coordination
import Endpoints
import GRPC

/// The calls of one connection. They all live on the connection's endpoint.
final class EtcdService: GRPCService {
    let endpoint: EtcdEndpoint
    /// Of the client, where it has shown one and that counts.
    private let certificateName: String?
    private let origin: ClientOrigin

    init(endpoint: EtcdEndpoint, certificateName: String?, origin: ClientOrigin) {
        self.origin = origin
        self.endpoint = endpoint
        self.certificateName = certificateName
    }

    func open(_ call: any GRPCCall, path: String, metadata: GRPCMetadata) -> (any GRPCReceiver)? {
        guard let method = MethodTable.byPath[path] else { return nil }
        return endpoint.open(
            call, method: method, metadata: metadata,
            by: Credential(metadata, certificateName: certificateName), from: origin)
    }

    func hasService(_ name: String) -> Bool { MethodTable.services.contains(name) }

    func readComplete() { endpoint.flush() }

    func closed() {}
}

extension EtcdEndpoint {
    /// Begins a call; nil when it was refused, which has then been said to the client.
    func open(
        _ transport: any GRPCCall, method: EtcdMethod, metadata: GRPCMetadata, by credential: Credential?,
        from origin: ClientOrigin = .unknown
    ) -> EtcdCall? {
        let kind: EtcdCall.Type =
            switch method {
            case .watch: WatchStream.self
            case .leaseKeepAlive: KeepAliveStream.self
            case .snapshot: SnapshotStream.self
            case .healthWatch: HealthStream.self
            case .observe: ObserveStream.self
            case .lock, .campaign: QueueCall.self
            default: UnaryCall.self
            }
        let transport = TracedCall.follow(transport, method, metadata, by: server.tracer)
        let call = kind.init(
            endpoint: self, method: method, transport: transport, credential: credential, origin: origin)
        let requiresLeader = metadata["hasleader"] == "true"
        if requiresLeader, refreshStatus().leaderID == 0 {
            call.fail(.noLeader)
            return nil
        }
        if method == .observe, refreshStatus().isReadOnly {
            call.fail(EtcdFault(ServiceError.readOnly))
            return nil
        }
        // An observer takes silence to mean that the election's leader is still the same.
        if method.isLasting { addStream(call, requiresLeader: requiresLeader || method == .observe) }
        if hasEndedStreams, !method.endsByItself {
            call.onDrain()
            return nil
        }
        return call
    }
}
