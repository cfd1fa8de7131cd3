import ChubbyProtocol
import Coordination
import Endpoints
import HTTP
import NIOCore
import NIOHTTP1
import TextForms

/// The cell's calls as JSON, on one connection of HTTP/1.1.
final class CellRequests: HTTPRequests {
    private unowned let connection: HTTPConnection
    private let certified: String?
    private let desk: CellDesk
    private let largeResponses: LargeResponseQueue
    private lazy var client: ClientLabel = ClientOrigin(of: connection.channel, isEncrypted: false).label
    private var body: [UInt8] = []
    private var call: UnaryCall?

    init(on connection: HTTPConnection, certified: String?, at desk: CellDesk) {
        (self.connection, self.certified, self.desk) = (connection, certified, desk)
        largeResponses = LargeResponseQueue(at: desk)
    }

    func onHead(_ head: HTTPRequestHead) {
        (body, call) = ([], nil)
        guard let route = UnaryRoute(path: head.uri) else {
            return refuse(
                CellRefusal(.notFound, "unknown method; use POST /\(CellMethod.service)/METHOD"))
        }
        guard head.method == .POST else {
            return refuse(CellRefusal(.invalid, "only the POST method is allowed"), as: .methodNotAllowed)
        }
        // A page in a browser can send plain text to any address without asking.
        guard !head.headers.contains(name: "Origin") else {
            return refuse(CellRefusal(.denied, "requests from browsers (Origin header) are not allowed"))
        }
        call = UnaryCall(route, certified: certified, from: client, at: desk, largeResponses: largeResponses)
        connection.askForBody()
    }

    func onBody(_ bytes: ByteBuffer) {
        guard call != nil else { return }
        body += bytes.readableBytesView
        guard body.count > CellListener.mostRequestBytes else { return }
        (body, call) = ([], nil)
        refuse(
            CellRefusal(.overLimit, "the request exceeds \(CellListener.mostRequestBytes) bytes"),
            as: .payloadTooLarge)
    }

    func onEnd(of head: HTTPRequestHead) {
        guard let text = String(validating: body, as: UTF8.self) else {
            return refuse(CellRefusal(.invalid, "the body is not UTF-8"))
        }
        body = []
        call?.begin(.json(text)) { [weak self, weak call] result in
            // The connection reads no further request while this response is unread.
            call?.close()
            switch result {
            case .success(let json): self?.connection.respond(.ok, json, type: "application/json")
            case .failure(let refusal): self?.refuse(refusal)
            }
        }
        desk.backend?.onReadComplete()
    }

    func onAbandon() { call.take()?.cancel() }

    /// With the code of gRPC in the body, and the status that gRPC's gateways give it.
    private func refuse(_ refusal: CellRefusal, as status: HTTPResponseStatus? = nil) {
        let usual: HTTPResponseStatus =
            switch refusal.kind {
            case .invalid, .conflict, .invalidHandle: .badRequest
            case .notFound: .notFound
            case .alreadyExists, .staleSequencer: .conflict
            case .denied: .forbidden
            case .overLimit: .tooManyRequests
            case .unavailable: .serviceUnavailable
            case .expired: .unauthorized
            }
        respond(
            status ?? usual,
            JSONText.object([
                ("code", "\(refusal.kind.rawValue)"), ("message", JSONText.string(refusal.description)),
            ]))
    }

    private func respond(_ status: HTTPResponseStatus, _ json: String) {
        connection.respond(status, Array((json + "\n").utf8), type: "application/json")
    }
}
