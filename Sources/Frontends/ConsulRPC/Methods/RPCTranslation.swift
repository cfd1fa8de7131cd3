import ConsulDialect
import MessagePack
import NIOHTTP1

/// A call as a request of the HTTP API. HashiCorp's agent has made the call from such a request, so this reverses its work.
struct RPCTranslation {
    /// What a translation needs to know about the server.
    struct Context: Sendable {
        var datacenter: String
        var verifiesServerHostname: Bool = false
        /// The certificates in `ca_file`, as PEM.
        var authorities: @Sendable () -> [String] = { [] }
    }

    var request: APIRequest
    var reply: ReplyFormat
    /// False for a read whose `MinQueryIndex` Consul ignores.
    var canBlock: Bool = true

    /// A read whose result is one field of the reply.
    init(get path: String, as field: String) { self.init(.GET, path, reply: .field(field)) }

    init(
        _ method: HTTPMethod, _ path: String, _ body: JSONValue? = nil,
        reply placement: ReplyFormat.Placement = .whole
    ) {
        request = APIRequest(method, path, body: body)
        reply = ReplyFormat(placement: placement)
        if case .field = placement {} else { reply.isAbsence = { _ in false } }
    }

    init(method: String, _ arguments: MessagePackValue, in context: Context) throws(RPCFailure) {
        let service: Substring = method.prefix { $0 != "." }
        let name = String(method.dropFirst(service.count + 1))
        let found: RPCTranslation? =
            switch service {
            case "KVS": try Self.keys(name, arguments)
            case "Session": try Self.sessions(name, arguments)
            case "Txn": try Self.transaction(name, arguments)
            case "Catalog": Self.catalog(name, arguments)
            case "Health": Self.health(name, arguments)
            case "Coordinate": Self.coordinates(name, arguments)
            case "PreparedQuery": try Self.queries(name, arguments)
            case "ACL": Self.acl(name, arguments, in: context)
            case "Status", "Operator": Self.cluster(method, arguments)
            case "Internal": try Self.internalCall(name, arguments)
            case "AutoEncrypt", "ConnectCA": try Self.certificates(method, arguments, in: context)
            case "ConfigEntry", "DiscoveryChain", "Intention": throw .mesh
            default: nil
            }
        // Agents match the first words to fall back to an older method.
        guard let found else {
            throw RPCFailure("rpc: can't find method \(method): Synod does not support it")
        }
        guard arguments.text("PeerName").isEmpty, arguments.text("SamenessGroup").isEmpty else {
            throw RPCFailure("Synod does not support cluster peering")
        }
        self = found
        reply.cacheKey += method
        addOptions(arguments)
    }

    /// Translates the fields that Consul's requests have in common.
    mutating func addOptions(_ arguments: MessagePackValue) {
        if request.token.isEmpty { request.token = arguments.text("Token") }
        self = passing(["dc": "Datacenter", "filter": "Filter"], of: arguments).passing(
            ["near": "Node"], of: arguments["Source"])
        if arguments.isSet("RequireConsistent") {
            request.add(parameter: "consistent")
        } else if arguments.isSet("AllowStale") {
            request.add(parameter: "stale")
        }
        if let index: UInt64 = arguments["MinQueryIndex"].unsigned, index > 0, canBlock,
            request.method == .GET
        {
            request.add(parameter: "index", "\(index)")
            request.add(parameter: "wait", "\(arguments["MaxQueryTime"].int ?? 0)ns")
        }
        for pair in arguments["NodeMetaFilters"].fields ?? [] {
            request.add(parameter: "node-meta", "\(pair.name):\(pair.value.string ?? "")")
        }
    }

    /// Adds a query parameter for each of these fields that is not empty.
    func passing(_ parameters: KeyValuePairs<String, String>, of arguments: MessagePackValue) -> Self {
        with {
            for (name, field) in parameters where !arguments.text(field).isEmpty {
                $0.request.add(parameter: name, arguments.text(field))
            }
        }
    }

    func transforming(_ transform: @escaping @Sendable (JSONValue) -> JSONValue) -> Self {
        with { $0.reply.transform = transform }
    }

    func with(_ change: (inout Self) -> Void) -> Self {
        var copy: Self = self
        change(&copy)
        return copy
    }
}

extension ReplyFormat.Placement {
    /// Go's `struct{}`.
    static var empty: Self { .constant(.map([])) }
}
