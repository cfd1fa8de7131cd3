import GRPC
import NIOCore

/// The streaming backend, from which agents of Consul 1.10 and later serve blocking and cached health queries.
final class SubscriptionService: GRPCService {
    private static let maxSubscriptions: UInt32 = 4096
    private static let maxRequestBytes: Int = 16 << 10

    static var settings: GRPCSettings {
        var settings = GRPCSettings()
        (settings.maxMessageBytes, settings.maxHeaderListBytes) = (maxRequestBytes, maxRequestBytes)
        (settings.concurrentStreams, settings.pingsWithoutCalls) = (maxSubscriptions, true)
        settings.keepaliveInterval = .seconds(90)
        return settings
    }

    private let admission: RPCBackend.Admission
    private let channel: any Channel

    init(_ admission: RPCBackend.Admission, on channel: any Channel) {
        (self.admission, self.channel) = (admission, channel)
    }

    func open(_ call: any GRPCCall, path: String, metadata: GRPCMetadata) -> (any GRPCReceiver)? {
        switch admission {
        case .failure(let failure): call.finish(GRPCStatus(.unavailable, failure.description))
        case .success(let backend) where path == "/subscribe.StateChangeSubscription/Subscribe":
            return HealthSubscription(call, on: channel, backend)
        case .success: call.finish(GRPCStatus(.unimplemented, "Synod does not support \(path)"))
        }
        return nil
    }

    func readComplete() {}
    func closed() {}
}
