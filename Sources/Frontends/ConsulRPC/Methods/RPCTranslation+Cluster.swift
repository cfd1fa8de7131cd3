import ConsulDialect
import MessagePack
import NIOHTTP1

// The servers, the gossip pool and the certificates of agents.
extension RPCTranslation {
    static func cluster(_ method: String, _ arguments: MessagePackValue) -> Self? {
        switch method {
        case "Status.Ping": Self(.GET, "status/leader", reply: .empty)
        case "Status.Leader": Self(.GET, "status/leader")
        case "Status.Peers": Self(.GET, "status/peers")
        case "Operator.RaftGetConfiguration": Self(.GET, "operator/raft/configuration")
        case "Operator.RaftRemovePeerByAddress", "Operator.RaftRemovePeerByID":
            Self(.DELETE, "operator/raft/peer", reply: .empty).passing(
                ["address": "Address", "id": "ID"], of: arguments
            )
            .with { $0.request.privilege = .operatorWrite }
        case "Operator.AutopilotGetConfiguration": Self(.GET, "operator/autopilot/configuration")
        case "Operator.AutopilotSetConfiguration":
            Self(.PUT, "operator/autopilot/configuration", arguments["Config"].json()).with {
                $0.request.privilege = .operatorWrite
                if arguments.isSet("CAS") {
                    $0.request.add(parameter: "cas", "\(arguments["Config"]["ModifyIndex"].unsigned ?? 0)")
                }
            }
        case "Operator.ServerHealth": Self(.GET, "operator/autopilot/health")
        case "Operator.AutopilotState": Self(.GET, "operator/autopilot/state").transforming(autopilotState)
        case "Operator.Usage": Self(.GET, "operator/usage", reply: .merged)
        default: nil
        }
    }

    /// RPC spreads the fields of a server over three structures, each of which ignores those of the others.
    private static func autopilotState(_ state: JSONValue) -> JSONValue {
        let servers: [JSONValue.Member] = (state["Servers"]?.fields ?? []).map {
            let server: JSONValue = $0.value
            return .init(
                name: $0.name,
                value: .object([
                    "Server": server, "Stats": server, "Health": server, "State": server["Status"] ?? .null,
                ]))
        }
        return JSONValue.members(state.fields.filter { $0.name != "Servers" }).adding([
            "Servers": .members(servers)
        ])
    }

    static func internalCall(_ name: String, _ arguments: MessagePackValue) throws(RPCFailure) -> Self? {
        switch name {
        case "EventFire":
            var decoder = MessagePackDecoder((arguments["Payload"].bytes ?? [])[...])
            guard let event: MessagePackValue = try? decoder.next() else {
                throw RPCFailure("the user event cannot be decoded")
            }
            return Self(.PUT, "event/fire/" + arguments.text("Name"), reply: .empty)
                .passing(["id": "ID", "node": "nf", "service": "sf", "tag": "tf"], of: event)
                .with { $0.request.body = event["p"].bytes ?? [] }
        case "KeyringOperation":
            let methods: [String: HTTPMethod] = [
                "list": .GET, "install": .POST, "use": .PUT, "remove": .DELETE,
            ]
            guard let method: HTTPMethod = methods[arguments.text("Operation")] else {
                throw RPCFailure("unknown keyring operation")
            }
            var call = Self(
                method, "operator/keyring", .object(["Key": arguments["Key"].json()]),
                reply: .field("Responses"))
            call.request.add(parameter: "relay-factor", "\(arguments["RelayFactor"].int ?? 0)")
            // A caller with a key can join as a server, and read the data of all APIs.
            call.request.privilege = method == .GET ? .keyringRead : .keyringWrite
            return call
        case "NodeDump": return Self(get: "internal/ui/nodes", as: "Dump")
        case "NodeInfo":
            return Self(get: "internal/ui/node/" + arguments.text("Node"), as: "Dump").transforming {
                .list($0 == .null ? [] : [$0])
            }
        case "ServiceDump":
            guard !arguments.isSet("UseServiceKind") else { throw .mesh }
            guard arguments.text("Filter").isEmpty else {
                throw RPCFailure("Synod cannot filter the overview of services")
            }
            return Self(get: "internal/ui/nodes", as: "Nodes").with {
                $0.reply.replaceElement = instances(ofOverview:)
            }
        default: return nil
        }
    }

    private static func instances(ofOverview overview: JSONValue) -> [JSONValue] {
        let node: JSONValue = .members(
            overview.fields.filter { $0.name != "Services" && $0.name != "Checks" })
        let checks: [String: [JSONValue]] = Dictionary(grouping: overview["Checks"]?.elements ?? []) {
            $0["ServiceID"]?.string ?? ""
        }
        return (overview["Services"]?.elements ?? []).map { (service: JSONValue) in
            let own: [JSONValue] = checks[service["ID"]?.string ?? ""] ?? []
            return .object(["Node": node, "Service": service, "Checks": .list(checks["", default: []] + own)])
        }
    }

    /// An agent gets its first certificate from `AutoEncrypt.Sign`, and renews it with the calls of the mesh's CA.
    static func certificates(_ method: String, _ arguments: MessagePackValue, in context: Context)
        throws(RPCFailure) -> Self
    {
        if method == "ConnectCA.Roots" { return Self(.GET, "connect/ca/roots", reply: .merged) }
        guard method.hasSuffix(".Sign") else { throw .mesh }
        guard let node: String = AgentCertificateAuthority.node(inRequest: arguments.text("CSR")) else {
            throw RPCFailure("the certificate request is not that of a client agent, and \(RPCFailure.mesh)")
        }
        var call = Self(.PUT, "internal/agent/certificate", .object(["CSR": arguments["CSR"].json()]))
        call.request.agent = node
        guard method == "AutoEncrypt.Sign" else { return call.transforming { $0["IssuedCert"] ?? .null } }
        return call.transforming {
            $0.adding([
                "ManualCARoots": .texts(context.authorities()),
                "VerifyServerHostname": .flag(context.verifiesServerHostname),
            ])
        }
    }
}
