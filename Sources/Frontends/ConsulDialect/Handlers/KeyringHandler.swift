import NIOCore
import Serf

// The parts of the HTTP API that only the gossip pool can answer.
extension ConsulCall {
    var gossip: SerfHost? { endpoint.server.settings.gossip?.host }

    /// `/v1/operator/keyring`
    func answerKeyring(through host: SerfHost) throws(ConsulFault) {
        guard let relayFactor = Int(query.values("relay-factor").first ?? "0"), (0...5).contains(relayFactor)
        else {
            throw ConsulFault(.badRequest, "Invalid relay factor: Relay factor must be in range: [0, 5]")
        }
        guard method == .GET || query.values("local-only").first != "true" else {
            throw ConsulFault(
                .badRequest, "Invalid use of local-only: local-only can only be set for list requests")
        }
        let operation: KeyringOperation =
            switch method {
            case .GET: .list
            case .POST: .install
            case .PUT: .use
            default: .remove
            }
        let text: String? = operation == .list ? nil : try fields().text("Key") ?? ""
        let key: [UInt8]?
        do { key = try text.map(Keyring.key(fromBase64:)) } catch { throw ConsulFault("\(error)") }
        // HashiCorp's agents would apply an operation that the servers refuse, and could lose contact with them.
        if let key,
            let objection: String = endpoint.server.settings.gossip?.settings.objection(
                to: operation, key: key)
        {
            throw ConsulFault(objection)
        }
        let datacenter: String = datacenter
        perform { [self] in
            respond(
                with: host.perform(operation, key: key, relayFactor: relayFactor).flatMapThrowing {
                    (report: KeyringReport) -> JSONValue? in
                    try report.demandSuccess(in: datacenter)
                    return operation == .list ? .list([report.json(datacenter: datacenter)]) : nil
                })
        }
    }
}

extension KeyringReport {
    fileprivate func demandSuccess(in datacenter: String) throws(ConsulFault) {
        guard !failures.isEmpty || responseCount < memberCount else { return }
        let summary: String =
            failures.isEmpty
            ? "\(responseCount)/\(memberCount) nodes reported success"
            : "\(failures.count)/\(memberCount) nodes reported failure"
        let lines: [String] =
            ["\(datacenter) (LAN) error: \(summary)"] + failures.map { "\($0.key): \($0.value)" }.sorted()
        let heading: String = lines.count == 1 ? "1 error" : "\(lines.count) errors"
        throw ConsulFault("\(heading) occurred:\n\t* \(lines.joined(separator: "\n\t* "))\n\n")
    }

    fileprivate func json(datacenter: String) -> JSONValue {
        .object([
            "WAN": .flag(false), "Datacenter": .text(datacenter), "Segment": .text(""),
            "Keys": .sorted(keys.mapValues { .number($0) }),
            "PrimaryKeys": .sorted(primaryKeys.mapValues { .number($0) }),
            "NumNodes": .number(memberCount),
        ])
    }
}

extension SerfMember {
    /// An element of `/v1/agent/members`.
    var json: JSONValue {
        let names: [String] = [
            "ProtocolMin", "ProtocolMax", "ProtocolCur", "DelegateMin", "DelegateMax", "DelegateCur",
        ]
        let identity: [JSONValue.Member] = [
            .init(name: "Name", value: .text(name)), .init(name: "Addr", value: .text(address.host)),
            .init(name: "Port", value: .number(address.port)),
            .init(name: "Tags", value: .sorted(tags.mapValues(JSONValue.text))),
            .init(name: "Status", value: .number(status.rawValue)),
        ]
        return .members(
            identity + zip(names, versions).map { JSONValue.Member(name: $0, value: .number($1)) })
    }
}

extension JSONValue {
    fileprivate static func sorted(_ members: [String: JSONValue]) -> JSONValue {
        .members(members.sorted { $0.key < $1.key }.map { Member(name: $0.key, value: $0.value) })
    }
}
