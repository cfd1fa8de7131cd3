import Coordination
import HTTP
import NIOHTTP1

/// What a client has asked for. It never changes, so any thread may read it.
struct ConsulRequest: Sendable {
    /// A request whose target or body is longer than this is parsed on the pool.
    private static let maxEventLoopBytes: (target: Int, body: Int) = (4 << 10, 16 << 10)

    let method: HTTPMethod
    let path: String
    let query: QueryParameters
    let body: [UInt8]
    /// The key of a `/v1/kv/` request, if it is not valid UTF-8.
    let binaryKey: [UInt8]?
    /// Set if a header selects a namespace or partition that does not exist.
    let enterpriseFault: ConsulFault?
    /// Whether the request is a translated RPC from one of HashiCorp's agents.
    let isRPC: Bool
    /// Whether parsing the request would take too long for the event loop.
    let isLarge: Bool

    init(_ head: HTTPRequestHead, path: String, body: [UInt8], binaryKey: [UInt8]? = nil, isRPC: Bool = false)
    {
        (self.path, self.body, self.binaryKey, self.isRPC) = (path, body, binaryKey, isRPC)
        method = head.method
        query = QueryParameters(uri: head.uri)
        enterpriseFault = head.headers.enterpriseFault
        isLarge =
            head.uri.utf8.count > Self.maxEventLoopBytes.target || body.count > Self.maxEventLoopBytes.body
    }

    var isPretty: Bool { query.contains("pretty") }

    /// Whether the request is for a cluster peer. There are no peers, so such a request finds nothing.
    var asksOtherCluster: Bool { query.values("peer").contains { !$0.isEmpty } }

    /// The values of the `node-meta=NAME:VALUE` parameters.
    var nodeMeta: [CatalogPair] {
        query.values("node-meta").map { text in
            let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
            return CatalogPair(parts.first ?? "", parts.count > 1 ? parts[1] : "")
        }
    }

    /// Parses the body as a JSON object, and checks it against the schema of its route.
    func fields() throws(ConsulFault) -> RequestFields {
        let fields = try RequestFields(body: body)
        // HashiCorp's agent has checked the request of its client, and adds fields of its own to the RPC.
        if !isRPC { try ConsulRoute(path: path)?.bodySchema?.refuseUnknownFields(in: fields.value) }
        return fields
    }

    /// Parses a query parameter as an unsigned integer. The error has Go's wording.
    func number(_ name: String) throws(ConsulFault) -> UInt64? {
        guard let text = query.values(name).first else { return nil }
        if let number = UInt64(text), text.first != "+" { return number }
        let isTooLarge = !text.isEmpty && text.utf8.allSatisfy { (0x30...0x39).contains($0) }
        throw ConsulFault(
            "strconv.ParseUint: parsing \"\(text)\": \(isTooLarge ? "value out of range" : "invalid syntax")")
    }

    /// The key, or the path without the parts that may be secrets.
    func target(of route: ConsulRoute) -> [UInt8] {
        switch route {
        case .key(let key): binaryKey ?? Array(key.utf8)
        case .access: Array("/v1/acl/".utf8)
        case .endSession, .renewSession, .session: Array("/v1/session/".utf8)
        case .queries, .askQuery: Array("/v1/query/".utf8)
        default: Array(path.utf8)
        }
    }
}
