import Endpoints
import Listening
import NIOCore
import NIOHTTP1

/// Runs one `APIRequest` through the handlers of the HTTP API, with their authorization, limits and audit log. Used on the
/// channel's event loop only.
package final class APIExchange {
    private let request: APIRequest
    private let head: HTTPRequestHead
    private let path: String
    private let channel: any Channel
    private let endpoint: ConsulEndpoint
    private let body: RequestBody
    /// Nil when the exchange is over.
    private var completion: ((APIResponse) -> Void)?
    private var call: ConsulCall?

    /// - Parameter completion: is called at most once, and possibly from within `append` or `start`.
    package init(
        _ request: APIRequest, from channel: any Channel, to server: ConsulServer,
        completion: @escaping (APIResponse) -> Void
    ) {
        (self.request, self.channel, self.completion) = (request, channel, completion)
        head = request.head
        path = "/v1/" + String(decoding: request.path, as: UTF8.self)
        endpoint = server.endpoint(on: channel.eventLoop)
        body = RequestBody(server)
    }

    package var bufferedBytes: Int { body.count }

    /// Adds to a body that arrives in pieces.
    package func append(_ bytes: ByteBuffer) {
        guard completion != nil else { return }
        do throws(ConsulFault) {
            try body.admit(body.count + bytes.readableBytes, head) { () throws(ConsulFault) in
                let call: ConsulCall = makeCall([]) { _ in }
                try BodyAuthorization(call: call).authorize(
                    ConsulRoute(path: path), isSnapshotUpload: RequestBody.isSnapshotUpload(head))
                try demandPrivilege(of: call)
            }
            body.append(bytes)
        } catch { finish(ConsulAnswer(error)) }
    }

    package func start() {
        if !request.body.isEmpty { append(ByteBuffer(bytes: request.body)) }
        guard completion != nil else { return }
        let call: ConsulCall = makeCall(body.take()) { [self] in onAnswer($0) }
        self.call = call
        do throws(ConsulFault) {
            let route: ConsulRoute = try route(of: call)
            try demandPrivilege(of: call)
            call.begin(route)
        } catch { call.fail(error) }
        endpoint.flushWithOthers()
    }

    /// A write may still take effect.
    package func cancel() {
        completion = nil
        body.reset()
        call.take()?.abandon()
    }

    private func makeCall(_ body: [UInt8], respond: @escaping (ConsulAnswer) -> Void) -> ConsulCall {
        let isUTF8: Bool = String(validating: request.path, as: UTF8.self) != nil
        let binaryKey: [UInt8]? = isUTF8 ? nil : Array(request.path.dropFirst("kv/".utf8.count))
        return ConsulCall(
            ConsulRequest(head, path: path, body: body, binaryKey: binaryKey, isRPC: true),
            headers: head.headers,
            from: ClientOrigin(of: channel, isEncrypted: false).label,
            respondingTo: .rpc(channel, respond: respond), endpoint)
    }

    private func route(of call: ConsulCall) throws(ConsulFault) -> ConsulRoute {
        let invalid = ConsulFault(.badRequest, "a name in the request is missing or has invalid characters")
        guard !request.path.contains(where: { $0 < 0x20 || $0 == 0x7F }), let route = ConsulRoute(path: path)
        else { throw invalid }
        if call.request.binaryKey != nil {
            guard case .key = route else { throw invalid }
        }
        return route
    }

    private func demandPrivilege(of call: ConsulCall) throws(ConsulFault) {
        guard let privilege: APIRequest.Privilege = request.privilege else { return }
        // The first request to a new cluster creates this token, so the store may not have it yet.
        if endpoint.isPendingInitialToken(request.token) { return }
        let level: AccessRules.Level = privilege == .keyringRead ? .read : .write
        let subject: AccessRules.Subject =
            switch privilege {
            case .operatorWrite: .operators
            case .keyringRead, .keyringWrite: .keyring
            case .aclWrite: .acl
            }
        let rights: AccessRights = try CallerStore(call: call).rights()
        try rights.demand(level, subject)
        guard AccessToken.isCredential(request.token), rights.hasRuleAllowing(level, subject) else {
            throw ConsulFault(
                .forbidden,
                "Permission denied: this operation affects the whole cluster, and the client agent is not authenticated; "
                    + "use an ACL token with \(subject.rawValue):\(level), or a server's HTTP API")
        }
    }

    private func onAnswer(_ answer: ConsulAnswer) {
        guard let lookup: TokenLookup = request.lookup, answer.status == .ok else { return finish(answer) }
        let call: ConsulCall = makeCall([]) { [self] in finish($0) }
        self.call = call
        do throws(ConsulFault) {
            try QueryRunner(call: call).find(beyond: 0) {
                [access = endpoint.server.access, secret = call.caller.secret] seen, _ in
                let found: JSONValue = try lookup.result(
                    for: try access.token(secret, in: seen.all), in: seen)
                return try Finding(.json(found), about: .policy, in: seen)
            }
        } catch { call.fail(error) }
        endpoint.flushWithOthers()
    }

    private func finish(_ answer: ConsulAnswer) {
        call = nil
        body.reset()
        completion.take()?(APIResponse(answer: answer))
    }
}

extension ConsulServer {
    /// For the protocols that use `APIExchange`.
    package var configuration: ConsulSettings { settings }
}
