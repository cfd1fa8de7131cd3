import GRPC

/// Refuses the gRPC calls that arrive on one of `--listen-client-http-urls` or `--listen-metrics-urls`.
final class HTTPOnlyService: GRPCService {
    func open(_ call: any GRPCCall, path: String, metadata: GRPCMetadata) -> (any GRPCReceiver)? {
        call.finish(
            GRPCStatus(.unimplemented, "this port serves only HTTP; send gRPC to --listen-client-urls"))
        return nil
    }

    func hasService(_ name: String) -> Bool { false }

    func readComplete() {}

    func closed() {}
}
