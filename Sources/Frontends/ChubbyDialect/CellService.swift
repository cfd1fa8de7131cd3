import ChubbyProtocol
import Coordination
import Endpoints
import GRPC
import ProtobufWire
import TLS

/// `synod.chubby.v1.Cell` on one connection of gRPC.
final class CellService: GRPCService {
    private let desk: CellDesk
    private let certified: String?
    private let client: ClientLabel
    private let largeResponses: LargeResponseQueue

    init(for connection: any GRPCConnection, at desk: CellDesk) {
        self.desk = desk
        client = ClientOrigin(of: connection.channel, isEncrypted: false).label
        largeResponses = LargeResponseQueue(at: desk)
        certified = connection.clientCertificate.flatMap(CertificateSubject.commonName)
    }

    func open(_ call: any GRPCCall, path: String, metadata: GRPCMetadata) -> (any GRPCReceiver)? {
        if path == CellMethod.sessionPath { return SessionStream(call, certified: certified, at: desk) }
        return UnaryRoute(path: path).map {
            UnaryReceiver(
                call,
                UnaryCall($0, certified: certified, from: client, at: desk, largeResponses: largeResponses),
                at: desk)
        }
    }

    func hasService(_ name: String) -> Bool { name == CellMethod.service }
    func readComplete() { desk.backend?.onReadComplete() }
    func closed() {}
}

extension GRPCCall {
    fileprivate func send(_ message: some CodedMessage) { message.encoded.withUnsafeBytes { send($0) } }

    fileprivate func finish(_ refusal: CellRefusal) {
        finish(
            GRPCStatus(GRPCStatus.Code(rawValue: Int(refusal.kind.rawValue)) ?? .unknown, refusal.description)
        )
    }
}

private final class UnaryReceiver: GRPCReceiver {
    /// A call that has queued more than this is certain to receive `drained`.
    private static let largeResponseBytes: Int = 2 * GRPCSettings().lowWaterBytes

    private let call: any GRPCCall
    private let unary: UnaryCall
    private let desk: CellDesk
    private var request: [UInt8] = []
    /// A finished call receives no `drained`, so a large response gets its status once the client reads it.
    private var finishesWhenDrained: Bool = false

    init(_ call: any GRPCCall, _ unary: UnaryCall, at desk: CellDesk) {
        (self.call, self.unary, self.desk) = (call, unary, desk)
    }

    func received(_ message: UnsafeRawBufferPointer) { request = Array(message) }

    func halfClosed() {
        unary.begin(.bytes(request)) { [weak self] in self?.respond($0) }
        request = []
    }

    private func respond(_ response: UnaryCall.Response) {
        switch response {
        case .success(let message) where message.count > Self.largeResponseBytes:
            finishesWhenDrained = true
            call.begin(byteCount: message.count)
            call.append(message)
            return
        case .success(let message):
            message.withUnsafeBytes { call.send($0) }
            call.finish(.ok)
        case .failure(let refusal):
            desk.namingMaster(in: refusal) { [weak self] named, _ in self?.call.finish(named) }
        }
        unary.close()
    }

    func cancelled() { unary.cancel() }

    func drained() {
        guard exchange(&finishesWhenDrained, with: false) else { return }
        call.finish(.ok)
        unary.close()
    }
}

private final class SessionStream: GRPCReceiver, SessionLink {
    /// A client that takes nothing loses its stream, and is sent its notices again on the next.
    private static let mostQueuedBytes = 16 << 20

    private let call: any GRPCCall
    private let certified: String?
    private let desk: CellDesk
    private var link: UInt64 = 0
    private var hasAskedForSession = false
    private var isHangingUp: Bool = false

    init(_ call: any GRPCCall, certified: String?, at desk: CellDesk) {
        (self.call, self.certified, self.desk) = (call, certified, desk)
        link = desk.open(self)
    }

    func received(_ bytes: UnsafeRawBufferPointer) {
        guard !isHangingUp else { return }
        do {
            let message = try KeepAlive(decoding: Array(bytes)[...])
            guard message.caller.session != 0 || !hasAskedForSession else {
                return hangUp(
                    CellRefusal(.invalid, "only the first message of a stream may leave out the caller"))
            }
            hasAskedForSession = true
            desk.keepAlive(message, on: link, certified: certified)
        } catch {
            hangUp(CellRefusal(.invalid, error.description))
        }
    }

    func send(_ update: SessionUpdate) {
        guard call.queuedBytes < Self.mostQueuedBytes else {
            return hangUp(CellRefusal(.unavailable, "the client is not reading its stream"))
        }
        call.send(update)
        if update.hasEnded { halfClosed() }
    }

    func hangUp(_ refusal: CellRefusal) {
        desk.close(link: link)
        isHangingUp = true
        desk.namingMaster(in: refusal) { [weak self] named, _ in self?.call.finish(named) }
    }

    func halfClosed() {
        guard !isHangingUp else { return }
        desk.close(link: link)
        call.finish(.ok)
    }

    func cancelled() { desk.close(link: link) }
    func drained() {}
}
