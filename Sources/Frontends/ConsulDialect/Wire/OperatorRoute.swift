/// What operators ask of the cluster, and what only proxies need.
enum OperatorRoute: Equatable {
    case configuration, peer, transfer
    case autopilot, autopilotHealth, autopilotState
    case keyring, usage
    case snapshot
    /// How far servers and nodes are from each other.
    case distances, distancesOfNodes, updateDistance
    case distance(String)
    case servicesOverview, nodesOverview
    case nodeOverview(String)
    /// What proxies are to do: all of a kind, one, or a new one.
    case proxySettings(String)
    case proxySetting(String, String)
    case putProxySetting
    case gatewayServices(String)
    case chain(String)
    case authorities, authoritySettings
    case intentions, exactIntention, matchIntentions, checkIntention
    case intention(String)

    private static let fixed: [String: OperatorRoute] = [
        "operator/raft/configuration": .configuration, "operator/raft/peer": .peer,
        "operator/raft/transfer-leader": .transfer, "operator/autopilot/configuration": .autopilot,
        "operator/autopilot/health": .autopilotHealth, "operator/keyring": .keyring,
        "operator/autopilot/state": .autopilotState,
        "operator/usage": .usage, "snapshot": .snapshot, "coordinate/datacenters": .distances,
        "coordinate/nodes": .distancesOfNodes, "coordinate/update": .updateDistance,
        "internal/ui/services": .servicesOverview, "internal/ui/nodes": .nodesOverview,
        "config": .putProxySetting, "connect/ca/roots": .authorities, "agent/connect/ca/roots": .authorities,
        "connect/ca/configuration": .authoritySettings, "connect/intentions": .intentions,
        "connect/intentions/exact": .exactIntention, "connect/intentions/match": .matchIntentions,
        "connect/intentions/check": .checkIntention,
    ]

    /// - Parameter path: behind `/v1/`.
    init?(path: String) {
        if let route = Self.fixed[path] {
            self = route
            return
        }
        let named: [(String, (String) -> OperatorRoute)] = [
            ("coordinate/node/", OperatorRoute.distance), ("connect/intentions/", OperatorRoute.intention),
            ("catalog/gateway-services/", OperatorRoute.gatewayServices),
            ("discovery-chain/", OperatorRoute.chain), ("internal/ui/node/", OperatorRoute.nodeOverview),
            (
                "config/",
                { rest in
                    let parts = rest.split(separator: "/", maxSplits: 1).map(String.init)
                    return parts.count > 1 ? .proxySetting(parts[0], parts[1]) : .proxySettings(rest)
                }
            ),
        ]
        guard let (prefix, route) = named.first(where: { path.hasPrefix($0.0) && path != $0.0 }) else {
            return nil
        }
        self = route(String(path.dropFirst(prefix.count)))
    }

    var methods: [String] {
        switch self {
        case .peer: ["DELETE"]
        case .transfer: ["POST"]
        case .autopilot, .authoritySettings, .snapshot: ["GET", "PUT"]
        case .keyring: ["GET", "POST", "PUT", "DELETE"]
        case .updateDistance, .putProxySetting: ["PUT"]
        case .proxySetting: ["GET", "DELETE"]
        case .intentions, .chain: ["GET", "POST"]
        case .exactIntention, .intention: ["GET", "PUT", "DELETE"]
        default: ["GET"]
        }
    }
}
