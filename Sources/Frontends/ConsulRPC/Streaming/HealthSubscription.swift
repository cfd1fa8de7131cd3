import ConsulDialect
import GRPC
import NIOCore

/// Serves one subscription by repeating a blocking query. It does not query while the agent is behind, so changes merge
/// instead of accumulating. Used on the channel's event loop only.
final class HealthSubscription: GRPCReceiver {
    /// Nil when it is over.
    private var call: (any GRPCCall)?
    private let channel: any Channel
    private let backend: RPCBackend
    private var request: SubscribeRequest?
    private var events = HealthEvents(isResuming: false)
    /// Set until the events of the query have been sent.
    private var exchange: APIExchange?

    init(_ call: any GRPCCall, on channel: any Channel, _ backend: RPCBackend) {
        (self.call, self.channel, self.backend) = (call, channel, backend)
    }

    func received(_ message: UnsafeRawBufferPointer) {
        guard request == nil else { return }
        do { request = try SubscribeRequest(decoding: Array(message)) } catch {
            return fail(.invalidArgument, "\(error)")
        }
        events = HealthEvents(isResuming: request?.isResuming == true)
        query()
    }

    func halfClosed() { if request == nil { fail(.invalidArgument, "the subscription has no request") } }
    func drained() { query() }

    func cancelled() {
        call = nil
        exchange.take()?.cancel()
    }

    private func query() {
        guard let call, let request, exchange == nil,
            call.queuedBytes <= SubscriptionService.settings.lowWaterBytes
        else { return }
        exchange = APIExchange(request.query(after: events.index), from: channel, to: backend.server) {
            [self] (response: APIResponse) in
            backend.converter.convert(response, key: "subscription", for: channel) {
                (response: APIResponse) in
                Result { () throws(RPCFailure) in try HealthEvents.instances(in: response) }
            } completion: { [self] in
                onResult($0, at: response.index ?? 1)
            }
        }
        exchange?.start()
    }

    private func onResult(_ result: Result<[HealthEvents.Instance], RPCFailure>, at index: UInt64) {
        exchange = nil
        switch result {
        case .failure(let failure): fail(.unknown, failure.description)
        case .success(let instances):
            for message in events.advance(to: instances, at: index) { call?.send(pieces: [message]) }
            channel.eventLoop.assumeIsolated().execute { [self] in query() }
        }
    }

    private func fail(_ code: GRPCStatus.Code, _ reason: String) {
        call.take()?.finish(GRPCStatus(code, reason))
    }
}
