import ConsulDialect
import HTTP
import NIOCore
import NIOHTTP1
import TextForms

/// A read with `?cached`. It goes to a server like any other, and gets the last known response if none is available.
struct CachedRead {
    private static let parametersOutsideKey: [String] = [
        "cached", "index", "wait", "token", "stale", "max_stale",
    ]

    private let cache: ResponseCache
    private let key: ResponseCache.Key
    private let query: QueryParameters
    private let maxAge: TimeAmount?
    private var incoming: ResponseCache.Entry?

    /// Nil unless the request may use the cache. As in Consul, keys and sessions never do, because locks rely on them.
    ///
    /// - Parameter head: the request with the token that the server will see.
    init?(_ head: HTTPRequestHead, cache: ResponseCache) {
        guard head.method == .GET else { return nil }
        let path: Substring = head.uri.prefix { $0 != "?" }
        let isPreparedQuery: Bool = path.hasPrefix("/v1/query/") && path.hasSuffix("/execute")
        guard isPreparedQuery || path.hasPrefix("/v1/catalog/") || path.hasPrefix("/v1/health/") else {
            return nil
        }
        query = QueryParameters(uri: head.uri)
        guard query.contains("cached"), !query.contains("consistent"),
            !head.headers.contains(name: "transfer-encoding"),
            head.headers["content-length"].allSatisfy({ $0 == "0" })
        else { return nil }
        var parts: [String] = [String(path), head.headers["accept-encoding"].joined(separator: ",")]
        for (name, value) in query.pairs where !Self.parametersOutsideKey.contains(name) {
            parts += [name, value]
        }
        key = ResponseCache.Key(
            token: Array(ClientAgentAPI.secret(of: head).utf8), request: JSONValue.texts(parts).encoded())
        (self.cache, maxAge) = (
            cache, Self.maxAge(head.headers[canonicalForm: "cache-control"].map { $0.lowercased() })
        )
    }

    /// A directive with an invalid number permits no cached response.
    private static func maxAge(_ directives: [String]) -> TimeAmount? {
        func limit(_ prefix: String) -> TimeAmount? {
            directives.first { $0.hasPrefix(prefix) }.map {
                .seconds(Int64(UInt32($0.dropFirst(prefix.count)) ?? 0))
            }
        }
        let revalidates: Bool = directives.contains("must-revalidate") || directives.contains("no-cache")
        let fresh: TimeAmount? = revalidates ? .zero : limit("max-age=")
        return [fresh, limit("stale-if-error=")].compactMap { $0 }.max()
    }

    /// Whether that server can answer the read.
    func isServed(by server: RemoteServer) -> Bool {
        query.contains("stale") ? server.responds : server.isUsable
    }

    var lastKnown: ResponseCache.Entry? {
        cache[key].flatMap { $0.age <= maxAge ?? .nanoseconds(.max) ? $0 : nil }
    }

    /// A blocking query that has seen the entry waits for a round of heartbeats, so that its client does not spin.
    func delay(before entry: ResponseCache.Entry) -> TimeAmount {
        guard let seen = UInt64(query.values("index").first ?? ""),
            seen >= UInt64(entry.headers.first(name: "x-consul-index") ?? "") ?? 1
        else { return .zero }
        let wait: Int64 = query.values("wait").first.flatMap(GoDuration.nanoseconds) ?? 0
        return min(ServerDirectory.interval, .nanoseconds(wait > 0 ? wait : .max))
    }

    /// Takes the response of a server.
    mutating func record(_ part: HTTPClientResponsePart) {
        switch part {
        case .head(let head):
            incoming = head.status == .ok ? ResponseCache.Entry(headers: head.headers) : nil
            if head.status == .forbidden || head.status == .notFound { cache[key] = nil }
        case .body(let bytes):
            incoming?.body.writeImmutableBuffer(bytes)
            if incoming?.body.readableBytes ?? 0 > ResponseCache.maxBodyBytes {
                (incoming, cache[key]) = (nil, nil)
            }
        case .end: if let complete: ResponseCache.Entry = incoming.take() { cache[key] = complete }
        }
    }

    static func response(from entry: ResponseCache.Entry) -> [HTTPClientResponsePart] {
        var headers: HTTPHeaders = entry.headers
        headers.remove(name: "transfer-encoding")
        headers.remove(name: "date")
        let changes: [(String, String)] = [
            ("X-Cache", "HIT"), ("Age", String(entry.ageSeconds)), ("X-Consul-Knownleader", "false"),
            ("Content-Length", String(entry.body.readableBytes)),
        ]
        for (name, value) in changes { headers.replaceOrAdd(name: name, value: value) }
        return [
            .head(HTTPResponseHead(version: .http1_1, status: .ok, headers: headers)), .body(entry.body),
            .end(nil),
        ]
    }
}
