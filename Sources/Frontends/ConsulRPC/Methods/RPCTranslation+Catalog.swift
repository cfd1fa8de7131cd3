import ConsulDialect
import MessagePack

// The catalog, health, network coordinates and prepared queries.
extension RPCTranslation {
    static func catalog(_ name: String, _ arguments: MessagePackValue) -> Self? {
        switch name {
        case "Register": Self(.PUT, "catalog/register", arguments.json(), reply: .empty)
        case "Deregister": Self(.PUT, "catalog/deregister", arguments.json(), reply: .empty)
        case "ListDatacenters": Self(.GET, "catalog/datacenters")
        case "ListNodes": Self(get: "catalog/nodes", as: "Nodes")
        case "ListServices": Self(get: "catalog/services", as: "Services")
        case "ServiceList":
            Self(get: "catalog/services", as: "Services").transforming {
                .list($0.fields.map { .object(["Name": .text($0.name)]) })
            }
        case "NodeServices": Self(get: "catalog/node/" + arguments.text("Node"), as: "NodeServices")
        case "NodeServiceList":
            Self(get: "catalog/node-services/" + arguments.text("Node"), as: "NodeServices")
        case "ServiceNodes" where !arguments.text("ServiceAddress").isEmpty:
            services(at: arguments.text("ServiceAddress"), in: arguments.text("Datacenter"))
        case "ServiceNodes": instances(in: "catalog", as: "ServiceNodes", arguments)
        default: nil
        }
    }

    /// For a reverse DNS lookup, which reads only these fields.
    private static func services(at address: String, in datacenter: String) -> Self {
        var call = Self(get: "catalog/services", as: "ServiceNodes")
        call.request.add(
            parameter: "filter",
            "ServiceAddress == " + String(decoding: JSONValue.text(address).encoded(), as: UTF8.self))
        return call.transforming {
            .list(
                $0.fields.map {
                    .object([
                        "ServiceName": .text($0.name), "ServiceAddress": .text(address),
                        "Datacenter": .text(datacenter),
                    ])
                })
        }
    }

    private static func instances(in api: String, as field: String, _ arguments: MessagePackValue) -> Self {
        let kind: String = arguments.isSet("Connect") || arguments.isSet("Ingress") ? "connect" : "service"
        var call = Self(get: "\(api)/\(kind)/\(arguments.text("ServiceName"))", as: field)
        guard arguments.isSet("TagFilter") else { return call }
        for tag in arguments.texts("ServiceTags") { call.request.add(parameter: "tag", tag) }
        return call.passing(["tag": "ServiceTag"], of: arguments)
    }

    static func health(_ name: String, _ arguments: MessagePackValue) -> Self? {
        switch name {
        case "ChecksInState": return Self(get: "health/state/" + arguments.text("State"), as: "HealthChecks")
        case "NodeChecks": return Self(get: "health/node/" + arguments.text("Node"), as: "HealthChecks")
        case "ServiceChecks":
            return Self(get: "health/checks/" + arguments.text("ServiceName"), as: "HealthChecks")
        case "ServiceNodes":
            var call: Self = instances(in: "health", as: "Nodes", arguments)
            // Older agents drop unhealthy instances themselves. Newer ones leave that to the server, also for DNS.
            let (excludeCritical, onlyPassing): (Int, Int) = (1, 2)
            if arguments["HealthFilterType"].int == onlyPassing { call.request.add(parameter: "passing") }
            if arguments["HealthFilterType"].int == excludeCritical {
                call.reply.cacheKey = "not critical"
                call.reply.replaceElement = { (instance: JSONValue) in
                    let checks: [JSONValue] = instance["Checks"]?.elements ?? []
                    return checks.contains { $0["Status"]?.string == "critical" } ? [] : [instance]
                }
            }
            return call
        default: return nil
        }
    }

    static func coordinates(_ name: String, _ arguments: MessagePackValue) -> Self? {
        switch name {
        case "ListDatacenters": Self(.GET, "coordinate/datacenters")
        case "ListNodes": Self(get: "coordinate/nodes", as: "Coordinates")
        case "Node": Self(get: "coordinate/node/" + arguments.text("Node"), as: "Coordinates")
        case "Update":
            // An agent can send its coordinate before it has registered.
            Self(.PUT, "coordinate/update", arguments.json(), reply: .empty).with {
                $0.reply.isAbsence = { $0.errorText.hasPrefix("No such node") }
            }
        default: nil
        }
    }

    static func queries(_ name: String, _ arguments: MessagePackValue) throws(RPCFailure) -> Self? {
        let (query, id): (JSONValue, String) = (arguments["Query"].json(), arguments["Query"].text("ID"))
        switch (name, arguments.text("Op")) {
        case ("Apply", "create"): return Self(.POST, "query", query).transforming { $0["ID"] ?? .null }
        case ("Apply", "update"): return Self(.PUT, "query/" + id, query, reply: .constant(.string(id)))
        case ("Apply", "delete"): return Self(.DELETE, "query/" + id, reply: .constant(.string(id)))
        case ("Apply", let operation): throw RPCFailure("Unknown prepared query operation: \(operation)")
        case ("List", _): return Self(get: "query", as: "Queries")
        case ("Get", _):
            return Self(get: "query/" + arguments.text("QueryID"), as: "Queries").with {
                $0.reply.isAbsence = { _ in false }
            }
        case ("Execute", _), ("Explain", _):
            guard !arguments.isSet("Connect") else { throw .mesh }
            var call = Self(
                .GET, "query/\(arguments.text("QueryIDOrName"))/\(name.lowercased())", reply: .merged)
            call.request.add(parameter: "limit", "\(arguments["Limit"].int ?? 0)")
            call.request.agent = arguments["Agent"].text("Node")
            call.canBlock = false
            return call
        default: return nil
        }
    }
}
