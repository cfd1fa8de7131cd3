import ConsulDialect
import MessagePack

// Keys, sessions and transactions.
extension RPCTranslation {
    static func keys(_ name: String, _ arguments: MessagePackValue) throws(RPCFailure) -> Self? {
        switch name {
        case "Apply": return try write(arguments.text("Op"), arguments["DirEnt"])
        case "Get": return Self(get: "kv/", as: "Entries").appending(key: arguments["Key"])
        case "List":
            return Self(get: "kv/", as: "Entries").appending(key: arguments["Key"]).with {
                $0.request.add(parameter: "recurse")
            }
        case "ListKeys":
            // The misspelling is part of the protocol.
            return Self(get: "kv/", as: "Keys").appending(key: arguments["Prefix"])
                .passing(["separator": "Seperator"], of: arguments).with { $0.request.add(parameter: "keys") }
        default: return nil
        }
    }

    private func appending(key: MessagePackValue) -> Self { with { $0.request.path += key.bytes ?? [] } }

    private static func write(_ operation: String, _ entry: MessagePackValue) throws(RPCFailure) -> Self {
        var call: Self = Self(operation.hasPrefix("delete") ? .DELETE : .PUT, "kv/").appending(
            key: entry["Key"])
        call.request.body = entry["Value"].bytes ?? []
        call.request.add(parameter: "flags", "\(entry["Flags"].unsigned ?? 0)")
        switch operation {
        case "set", "delete": break
        case "cas", "delete-cas": call.request.add(parameter: "cas", "\(entry["ModifyIndex"].unsigned ?? 0)")
        case "lock": call.request.add(parameter: "acquire", entry.text("Session"))
        case "unlock": call.request.add(parameter: "release", entry.text("Session"))
        case "delete-tree": call.request.add(parameter: "recurse")
        default: throw RPCFailure("Invalid KVS operation '\(operation)'")
        }
        return call
    }

    static func sessions(_ name: String, _ arguments: MessagePackValue) throws(RPCFailure) -> Self? {
        let session: MessagePackValue = arguments["Session"]
        // Agents before Consul 1.7 have the ID in `Session`.
        let id: String =
            [arguments.text("SessionID"), session.text("ID")].first { !$0.isEmpty } ?? session.string ?? ""
        switch (name, arguments.text("Op")) {
        case ("Get", _): return Self(get: "session/info/" + id, as: "Sessions")
        case ("List", _): return Self(get: "session/list", as: "Sessions")
        case ("NodeSessions", _): return Self(get: "session/node/" + arguments.text("Node"), as: "Sessions")
        case ("Renew", _): return Self(.PUT, "session/renew/" + id, reply: .field("Sessions"))
        case ("Apply", "destroy"): return Self(.PUT, "session/destroy/" + id, reply: .constant(.string("")))
        case ("Apply", "create"):
            // The agent has applied the defaults for the node and its checks, and the server's must not apply.
            guard !session.text("Node").isEmpty else { throw RPCFailure("Must provide Node") }
            let body: JSONValue = session.json().adding(["NodeChecks": .texts(session.texts("NodeChecks"))])
            return Self(.PUT, "session/create", body).transforming { $0["ID"] ?? .null }
        case ("Apply", let operation): throw RPCFailure("Invalid session operation \"\(operation)\"")
        default: return nil
        }
    }

    static func transaction(_ name: String, _ arguments: MessagePackValue) throws(RPCFailure) -> Self? {
        guard name == "Apply" || name == "Read" else { return nil }
        var operations: [JSONValue] = []
        for operation in arguments["Ops"].array ?? [] {
            let entry: MessagePackValue = operation["KV"]["DirEnt"]
            if entry != .null {
                // Without empty fields, the body is no larger than the one that the agent has accepted.
                let fields: JSONValue = .object([
                    "Verb": operation["KV"]["Verb"].json(), "Key": entry["Key"].json(),
                    "Flags": entry["Flags"].json(),
                    "Value": entry["Value"].json(field: "Value"), "Index": entry["ModifyIndex"].json(),
                    "Session": entry["Session"].json(),
                ])
                operations.append(.object(["KV": fields.inAPIForm]))
            } else if ["Node", "Service", "Check"].contains(where: { operation[$0] != .null }) {
                operations.append(operation.json())
            } else {
                throw RPCFailure("a transaction can operate only on keys, nodes, services and checks")
            }
        }
        return Self(.PUT, "txn", .list(operations), reply: .merged)
    }
}
