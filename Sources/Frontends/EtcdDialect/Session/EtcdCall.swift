import Coordination
import Endpoints
import GRPC
import NIOCore
import SwiftProtobuf

/// One call that a client made, over gRPC or through the gateway.
///
/// Lives on its endpoint's event loop. It is over when it has been answered or cancelled; answers of the
/// service that come later are dropped.
class EtcdCall: GRPCReceiver, ServiceCaller {
    let endpoint: EtcdEndpoint
    let method: EtcdMethod
    /// What the client has shown of who it is.
    private(set) final var credential: Credential?
    let origin: ClientOrigin
    /// Set while an administrative request awaits its outcome.
    private var audited: PendingAudit?
    /// Nil when the call is over.
    private(set) final var transport: (any GRPCCall)?
    private let begun = NIODeadline.now()

    required init(
        endpoint: EtcdEndpoint, method: EtcdMethod, transport: any GRPCCall, credential: Credential?,
        origin: ClientOrigin
    ) {
        self.origin = origin
        self.endpoint = endpoint
        self.method = method
        self.credential = credential
        self.transport = transport
        endpoint.counters.started(method)
        if method.endsByItself { endpoint.callBegan() }
    }

    final var isOver: Bool { transport == nil }

    // MARK: From the transport

    final func received(_ message: UnsafeRawBufferPointer) {
        guard !isOver else { return }
        endpoint.counters.received(method, bytes: message.count)
        do {
            if let request = AdministrativeRequest(method, message) {
                try authorize(request)
            } else if let demand = method.demand {
                try endpoint.check(demand, credential)
            }
            if method.isRateLimitedByMessage {
                try admit(isWrite: method == .leaseGrant || method.changesKeys)
            }
            try onMessage(message)
        } catch { fail(error) }
    }

    private func authorize(_ request: AdministrativeRequest) throws(EtcdFault) {
        // Only the first message of these calls is carried out.
        guard audited == nil else { return }
        let pending = PendingAudit(
            AuditEvent(api: EtcdAdministrators.name, action: request.action, address: origin.address))
        audited = pending
        credential = try endpoint.authorize(request.operation, credential, from: origin, &pending.event)
    }

    /// Read one message of the client.
    func onMessage(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {}

    final func decode<Request: Message>(
        _: Request.Type, _ message: UnsafeRawBufferPointer
    ) throws(EtcdFault) -> Request {
        do { return try Request(serializedBytes: [UInt8](message)) } catch {
            throw .malformed(.unexpectedEnd)
        }
    }

    func halfClosed() {}

    func drained() {}

    final func cancelled() {
        guard !isOver else { return }
        auditFailure("the client disconnected; the request may have taken effect")
        end(.cancelled)
    }

    // MARK: From the service

    final func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) {
        do { try onAnswer(answer, tag: tag) } catch { fail(error) }
    }

    final func onStop() { fail(.stopped) }

    /// The service answered what was asked under `tag`. What is thrown ends the call.
    func onAnswer(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) throws(EtcdFault) {}

    /// The server is about to stop, and has answered everything else: a stream says the last that it has to say,
    /// and ends.
    func onDrain() {
        if !method.endsByItself { fail(.stopped) }
    }

    /// The call is over, for whatever reason: let go of everything.
    func onEnd() {}

    // MARK: To the client

    /// A message of so many bytes is handed over with its memory instead of being copied.
    private static var bytesWorthMoving: Int { 64 << 10 }

    final func send(_ write: (inout ProtobufWriter) throws(EtcdFault) -> Void) throws(EtcdFault) {
        guard let transport else { return }
        endpoint.writer.removeAll()
        try write(&endpoint.writer)
        guard endpoint.writer.bytes.count < Self.bytesWorthMoving || method.kind != .unary else {
            let message = endpoint.writer.takeBytes()
            begin(byteCount: message.count)
            return append(message)
        }
        let bytes = endpoint.writer.bytes
        endpoint.counters.sent(method, bytes: bytes.count)
        bytes.withUnsafeBytes { transport.send($0) }
    }

    final func send(pieces: [[UInt8]]) {
        endpoint.counters.sent(method, bytes: pieces.reduce(0) { $0 + $1.count })
        transport?.send(pieces: pieces)
    }

    /// Begins a message of so many bytes, which `append` brings.
    final func begin(byteCount: Int) {
        endpoint.counters.sent(method, bytes: byteCount)
        transport?.begin(byteCount: byteCount)
    }

    final func append(_ piece: [UInt8]) { transport?.append(piece) }

    /// What the client has not taken; nil when the call is over.
    final var queuedBytes: Int? { transport?.queuedBytes }

    /// Whose call it is, for taking turns.
    final var connection: ObjectIdentifier { transport?.connection ?? ObjectIdentifier(self) }

    final func finish() {
        guard let transport else { return }
        if let audited { endpoint.server.authorizer.audit.succeeded(audited.event) }
        end(.ok)
        transport.finish(.ok)
    }

    final func fail(_ fault: EtcdFault) {
        guard let transport else { return }
        if audited == nil { auditIfDenied(fault) }
        // etcd's locks and elections are clients of the server that they run in, and tell its errors without their codes;
        // but who may try again is told so.
        let fault =
            method.isOfQueue && fault.code != .unavailable ? EtcdFault(.unknown, fault.message) : fault
        auditFailure(fault.message)
        end(fault.code)
        transport.finish(fault.status)
    }

    private func auditFailure(_ reason: String) {
        if let audited { endpoint.server.authorizer.audit.failed(audited.event, because: reason) }
    }

    private func end(_ code: GRPCStatus.Code) {
        transport = nil
        endpoint.counters.handled(method, code)
        if method.kind == .unary {
            endpoint.counters.took(
                method, nanoseconds: (NIODeadline.now() - begun).nanoseconds, failed: code != .ok)
        }
        if method.isLasting { endpoint.removeStream(self) }
        onEnd()
        if method.endsByItself { endpoint.callEnded() }
    }
}

/// Holds an event by reference, so that the many calls without one stay small.
private final class PendingAudit {
    var event: AuditEvent

    init(_ event: AuditEvent) { self.event = event }
}
