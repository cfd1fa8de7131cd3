import NIOCore
import Serf

/// `/v1/operator/keyring`: the encryption keys of the gossip pool.
struct KeyringHandler: CallScoped {
    let call: ConsulCall

    func handle() throws(ConsulFault) {
        try store.rights().demand(request.method == .GET ? .read : .write, .keyring)
        guard let host: SerfHost = endpoint.server.gossip, !host.encryption.keyring.keys.isEmpty else {
            throw noKeyring()
        }
        guard let relayFactor = Int(request.query.values("relay-factor").first ?? "0"),
            (0...5).contains(relayFactor)
        else {
            throw ConsulFault(.badRequest, "Invalid relay factor: Relay factor must be in range: [0, 5]")
        }
        guard request.method == .GET || request.query.values("local-only").first != "true" else {
            throw ConsulFault(
                .badRequest, "Invalid use of local-only: local-only can only be set for list requests")
        }
        let operation: KeyringOperation =
            switch request.method {
            case .GET: .list
            case .POST: .install
            case .PUT: .use
            default: .remove
            }
        let text: String? = operation == .list ? nil : try request.fields().text("Key") ?? ""
        let key: [UInt8]?
        do { key = try text.map(Keyring.key(fromBase64:)) } catch { throw ConsulFault("\(error)") }
        // HashiCorp's agents would apply an operation that the servers refuse, and could lose contact with them.
        if let key,
            let objection: String = endpoint.server.settings.gossip?.settings.objection(
                to: operation, key: key)
        {
            throw ConsulFault(objection)
        }
        guard !checks.catchUpIfPossible() else { return }
        let datacenter: String = datacenter
        runner.perform { [self] in
            call.respond(
                with: host.perform(operation, key: key, relayFactor: relayFactor).flatMapThrowing {
                    (report: KeyringReport) -> JSONValue? in
                    try report.demandSuccess(in: datacenter)
                    return operation == .list ? .list([report.json(datacenter: datacenter)]) : nil
                })
        }
    }

    private func noKeyring() -> ConsulFault {
        if endpoint.server.gossip == nil, endpoint.server.settings.protectsServerPort {
            return ConsulFault(
                "this server has no keyring, because its gossip port is closed; see ports.serf_lan")
        }
        let reason = "Keyring is empty (encryption not enabled)"
        return ConsulFault(
            "4 errors occurred:\n\t* WAN error: 1/1 nodes reported failure\n\t* \(nodeName).\(datacenter): \(reason)\n"
                + "\t* \(datacenter) (LAN) error: 1/1 nodes reported failure\n\t* \(nodeName): \(reason)\n\n")
    }
}

extension ConsulServer {
    /// Nil unless this server gossips with HashiCorp's agents.
    var gossip: SerfHost? { settings.gossip?.host }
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
