import ConsulWire
import NIOCore
import NIOHTTP1
import NIOPosix

/// A request over HTTP, whose status says how well its server is: 2xx well, 429 a warning.
package struct HTTPProbe: Sendable {
    private let url: String
    private var place: CheckURL
    private var method: HTTPMethod
    private var headers: [(String, String)]
    private var body: String
    private let encryption: ProbeEncryption
    private let followsMoves: Bool
    private let outputLimit: Int
    /// The largest body of a download. Nil for a check.
    private var downloadLimit: Int?

    /// Tells the `AnswerReader` that the check's time is over.
    private struct Timeout: Sendable {}

    /// What came back, and where it sends its client.
    private struct Answer: Sendable {
        let result: Probe.Result
        var location: String?
        /// Whether the redirect requires the same method and body, as 307 and 308 do.
        var keepsMethod: Bool = false
        /// The body of a successful download.
        var content: [UInt8]?
    }

    private static let credentialHeaders: Set<String> = [
        "authorization", "proxy-authorization", "www-authenticate", "cookie", "cookie2", "x-consul-token",
    ]

    private static let mostMoves = 10

    init(_ fields: RequestFields) throws(ConsulFault) {
        let url: String = try fields.text("HTTP") ?? ""
        guard let place = CheckURL(url) else {
            throw ConsulFault(.badRequest, "Invalid check: HTTP is not a valid URL: \(url)")
        }
        self.place = place
        self.url = place.redacted
        method = HTTPMethod(rawValue: try fields.text("Method").flatMap { $0.isEmpty ? nil : $0 } ?? "GET")
        body = try fields.text("Body") ?? ""
        encryption = try ProbeEncryption(fields)
        followsMoves = fields.value["DisableRedirects"] != .flag(true)
        outputLimit = try fields.outputLimit()
        var headers: [(String, String)] = []
        if case .members(let members)? = fields.value["Header"] {
            for member in members {
                for value in try RequestFields(.members([member])).texts(member.name) ?? [] {
                    headers.append((member.name, value))
                }
            }
        }
        if let value: String = place.authorization,
            !headers.contains(where: { $0.0.lowercased() == "authorization" })
        {
            headers.append(("Authorization", value))
        }
        self.headers = headers
    }

    /// A GET request for `download`.
    package init(downloading place: CheckURL, maxBytes: Int, _ encryption: ProbeEncryption) {
        (self.place, url, method, body) = (place, place.redacted, .GET, "")
        (self.encryption, followsMoves, outputLimit) = (encryption, true, 0)
        headers = [("User-Agent", "Synod"), ("Accept", "*/*")]
        downloadLimit = maxBytes
        if let value: String = place.authorization { headers.append(("Authorization", value)) }
    }

    func run(on loop: any EventLoop, timeout: TimeAmount) -> EventLoopFuture<Probe.Result> {
        follow(on: loop, timeout: timeout, moves: 0).map { $0.result }
    }

    /// Returns the body of a response with status 200, or fails with a `ConsulFault`.
    package func download(on loop: any EventLoop, timeout: TimeAmount) -> EventLoopFuture<[UInt8]> {
        follow(on: loop, timeout: timeout, moves: 0).flatMapThrowing { (answer: Answer) in
            guard let content: [UInt8] = answer.content else { throw ConsulFault(answer.result.output) }
            return content
        }
    }

    /// Follows redirects, but a download never goes from HTTPS to HTTP. The timeout applies to all requests together.
    private func follow(on loop: any EventLoop, timeout: TimeAmount, moves: Int) -> EventLoopFuture<Answer> {
        let deadline = loop.now + timeout
        return ask(on: loop, timeout: timeout).flatMap { answer in
            guard followsMoves, moves < Self.mostMoves, let target = answer.location.flatMap(place.moved),
                downloadLimit == nil || target.isEncrypted || !place.isEncrypted
            else { return loop.makeSucceededFuture(answer) }
            return redirected(to: target, keepsMethod: answer.keepsMethod).follow(
                on: loop, timeout: max(.zero, deadline - loop.now), moves: moves + 1)
        }
    }

    /// The request that follows a redirect (RFC 9110, 15.4). A header that is dropped stays dropped for the
    /// rest of the chain, so another host cannot direct credentials to a URL of its choice on the first host.
    private func redirected(to target: CheckURL, keepsMethod: Bool) -> HTTPProbe {
        var next = self
        next.place = target
        var dropped: Set<String> = []
        if target.host.lowercased() != place.host.lowercased() {
            dropped = Self.credentialHeaders.union(["host"])
        } else if place.isEncrypted, !target.isEncrypted {
            dropped = Self.credentialHeaders
        }
        if !keepsMethod {
            (next.method, next.body) = (method == .HEAD ? .HEAD : .GET, "")
            dropped.formUnion(["content-length", "content-type", "content-encoding", "transfer-encoding"])
        }
        next.headers.removeAll { dropped.contains($0.0.lowercased()) }
        return next
    }

    private func ask(on loop: any EventLoop, timeout: TimeAmount) -> EventLoopFuture<Answer> {
        let answer = loop.makePromise(of: Answer.self)
        let (host, port) = (place.host, place.port)
        let named = "\(method.rawValue) \(url)"
        let connection: EventLoopFuture<any Channel> = ClientBootstrap(group: loop).connectTimeout(timeout)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if place.isEncrypted { try encryption.encrypt(channel, host: host) }
                    try channel.pipeline.syncOperations.addHandler(LineEndNormalizer())
                    try channel.pipeline.syncOperations.addHTTPClientHandlers()
                    try channel.pipeline.syncOperations.addHandler(
                        AnswerReader(named, outputLimit: outputLimit, downloadLimit: downloadLimit, answer))
                }
            }.connect(host: host, port: port)
        let timer = loop.scheduleTask(in: timeout) {
            // As in Consul, a status that has arrived decides, even if the body has not ended.
            connection.whenSuccess { $0.pipeline.fireUserInboundEventTriggered(Timeout()) }
            answer.succeed(.init(result: .init(status: "critical", output: "\(named): no answer in time")))
        }
        connection.whenComplete { result in
            switch result {
            case .failure(let error):
                let output = "\(named): dial tcp \(host):\(port): \(Probe.reason(of: error))"
                answer.succeed(.init(result: .init(status: "critical", output: output)))
            case .success(let channel):
                var fields = HTTPHeaders([
                    ("Host", place.authority),
                    ("User-Agent", "Consul Health Check"),
                    ("Accept", "text/plain, text/*, */*"),
                    ("Connection", "close"),
                ])
                if !body.isEmpty || [.POST, .PUT, .PATCH].contains(method) {
                    fields.add(name: "Content-Length", value: "\(body.utf8.count)")
                }
                for (name, _) in headers { fields.remove(name: name) }
                fields.add(contentsOf: headers)
                let head = HTTPRequestHead(
                    version: .http1_1, method: method, uri: place.path, headers: fields)
                channel.write(HTTPClientRequestPart.head(head), promise: nil)
                if !body.isEmpty {
                    channel.write(
                        HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(string: body))), promise: nil)
                }
                channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
                answer.futureResult.whenComplete { _ in channel.close(promise: nil) }
            }
        }
        return answer.futureResult.always { _ in timer.cancel() }
    }

    /// Reads the status, and keeps the end of the body.
    private final class AnswerReader: ChannelInboundHandler {
        typealias InboundIn = HTTPClientResponsePart
        private static let mostBytes = 4096
        /// Go's client follows no other status, even if it comes with a `Location`.
        private static let redirects: [UInt] = [301, 302, 303, 307, 308]

        private let request: String
        private let outputLimit: Int
        private let downloadLimit: Int?
        private let answer: EventLoopPromise<Answer>
        private var status: HTTPResponseStatus?
        private var location: String?
        private var body: [UInt8] = []
        private var failure: String?

        init(_ request: String, outputLimit: Int, downloadLimit: Int?, _ answer: EventLoopPromise<Answer>) {
            self.downloadLimit = downloadLimit
            (self.request, self.outputLimit, self.answer) = (
                request, min(outputLimit, Self.mostBytes), answer
            )
        }

        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if event is Timeout, status != nil, downloadLimit == nil { finish() }
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch unwrapInboundIn(data) {
            case .head(let head):
                status = head.status
                if Self.redirects.contains(head.status.code) {
                    location = head.headers.first(name: "location")
                }
            case .body(let bytes):
                body += bytes.readableBytesView
                guard let downloadLimit else { return body.removeFirst(max(0, body.count - outputLimit)) }
                if body.count > downloadLimit {
                    (status, failure) = (nil, "the response has more than \(downloadLimit) bytes")
                    finish()
                }
            case .end: finish()
            }
        }

        func channelInactive(context: ChannelHandlerContext) { finish() }
        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            failure = failure ?? Probe.reason(of: error)
            context.close(promise: nil)
        }

        private func finish() {
            guard let status else {
                return answer.succeed(
                    .init(result: .init(status: "critical", output: "\(request): \(failure ?? "EOF")")))
            }
            let word = 200..<300 ~= status.code ? "passing" : status.code == 429 ? "warning" : "critical"
            let text: String = downloadLimit == nil ? " Output: " + String(decoding: body, as: UTF8.self) : ""
            let output = "HTTP \(request): \(status.code) \(status.reasonPhrase)\(text)"
            let keepsMethod = status.code == 307 || status.code == 308
            answer.succeed(
                .init(
                    result: .init(status: word, output: output), location: location, keepsMethod: keepsMethod,
                    content: status.code == 200 ? body : nil)
            )
        }
    }
}
