import ChubbyProtocol
import Coordination
import Endpoints
import HTTP
import NIOCore
import NIOHTTP1
import TextForms

/// The cell's calls as JSON and its sessionless calls, on one connection of HTTP/1.1.
final class CellRequests: HTTPRequests {
    private unowned let connection: HTTPConnection
    private let certified: String?
    private let isEncrypted: Bool
    private let desk: CellDesk
    private let largeResponses: LargeResponseQueue
    private lazy var client: ClientLabel = ClientOrigin(of: connection.channel, isEncrypted: false).label
    private var body: [UInt8] = []
    private var call: UnaryCall?
    /// A sessionless request whose body is being read.
    private var sessionless: SessionlessRequest?
    private var sessionlessCall: SessionlessCall?

    init(on connection: HTTPConnection, certified: String?, isEncrypted: Bool, at desk: CellDesk) {
        self.isEncrypted = isEncrypted
        (self.connection, self.certified, self.desk) = (connection, certified, desk)
        largeResponses = LargeResponseQueue(at: desk)
        connection.browserCheck?.isEncrypted = isEncrypted
    }

    func onHead(_ head: HTTPRequestHead) {
        (body, call, sessionless, sessionlessCall) = ([], nil, nil, nil)
        let route: UnaryRoute? = UnaryRoute(path: head.uri)
        guard route != nil || head.uri.utf8.starts(with: SessionlessRequest.prefix.utf8) else {
            return refuse(
                CellRefusal(.notFound, "unknown method; use POST /\(CellMethod.service)/METHOD"))
        }
        // This holds for reads too, because a browser sends a GET without an Origin header.
        guard head.method == .POST else {
            return refuse(CellRefusal(.invalid, "only the POST method is allowed"), as: .methodNotAllowed)
        }
        if let route {
            call = UnaryCall(
                route, certified: certified, from: client, at: desk, largeResponses: largeResponses)
        } else {
            do { sessionless = try SessionlessRequest(uri: head.uri) } catch { return refuse(error) }
        }
        connection.askForBody()
    }

    func onBody(_ bytes: ByteBuffer) {
        guard call != nil || sessionless != nil else { return }
        body += bytes.readableBytesView
        let limit: Int = call == nil ? CellRequest.mostContentBytes : CellListener.mostRequestBytes
        guard body.count > limit else { return }
        (body, call, sessionless) = ([], nil, nil)
        refuse(CellRefusal(.overLimit, "the request exceeds \(limit) bytes"), as: .payloadTooLarge)
    }

    func onEnd(of head: HTTPRequestHead) {
        if let request: SessionlessRequest = sessionless.take() { return begin(request, at: head.uri) }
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

    func onAbandon() {
        call.take()?.cancel()
        sessionlessCall.take()?.cancel()
    }

    private func begin(_ request: SessionlessRequest, at uri: String) {
        var request: SessionlessRequest = request
        do { try request.setBody(exchange(&body, with: [])) } catch { return refuse(error) }
        let call: SessionlessCall = SessionlessCall(request, from: client, at: desk)
        sessionlessCall = call
        call.begin(certified: certified) { [weak self, operation = request.operation] outcome in
            // The connection is unowned, and may be gone once the request is abandoned.
            guard let self, sessionlessCall.take() != nil else { return }
            respond(with: outcome, to: operation, at: uri)
        }
    }

    private func respond(
        with outcome: SessionlessCall.Outcome, to operation: SessionlessRequest.Operation, at uri: String
    ) {
        switch outcome {
        case .redirected(let master):
            let location: String = (isEncrypted ? "https://" : "http://") + master + uri
            send(
                .notMaster(but: master), master: master, as: .temporaryRedirect,
                extra: [("Location", location)])
        case .done(.failure(let refusal)): refuse(refusal)
        case .done(.success(let answer)):
            var extra: [(String, String)] = [("X-Content-Type-Options", "nosniff")]
            if let stat: CellStat = answer.stat {
                extra.append(("X-Chubby-Generation", "\(stat.contentGeneration)"))
            }
            if operation == .read {
                connection.respond(.ok, answer.contents, type: "application/octet-stream", extra: extra)
            } else {
                respond(.ok, answer.json, extra: extra)
            }
        }
    }

    private func refuse(_ refusal: CellRefusal, as status: HTTPResponseStatus? = nil) {
        desk.namingMaster(in: refusal) { [weak self, weak connection] named, master in
            if connection != nil { self?.send(named, master: master, as: status) }
        }
    }

    /// With the code of gRPC in the body, and the status that gRPC's gateways give it.
    private func send(
        _ refusal: CellRefusal, master: String?, as status: HTTPResponseStatus?,
        extra: [(String, String)] = []
    ) {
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
        var members: [(name: String, value: String)] = [
            ("code", "\(refusal.kind.rawValue)"), ("message", JSONText.string(refusal.description)),
        ]
        var extra: [(String, String)] = extra
        if let master {
            members.append(("master", JSONText.string(master)))
            extra.append(("X-Chubby-Master", master))
        }
        respond(status ?? usual, JSONText.object(members), extra: extra)
    }

    private func respond(_ status: HTTPResponseStatus, _ json: String, extra: [(String, String)]) {
        connection.respond(status, Array((json + "\n").utf8), type: "application/json", extra: extra)
    }
}
