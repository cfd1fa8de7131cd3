import ConsulWire
import Coordination
import TextForms

/// One change of a node's services and checks. An agent applies it to its own state, writes it to its state file, and
/// sends it to the servers.
package enum NodeChange: Equatable, Sendable {
    case register(CatalogService?, [CatalogCheck])
    /// Also removes the checks of the service.
    case removeService(String)
    case removeCheck(String)
    case update(check: String, status: String, output: String)

    package func command(on node: String) -> CatalogCommand {
        switch self {
        case .register(let service, let checks):
            var registration = CatalogRegistration(CatalogNode(name: node, address: ""))
            registration.keepsNode = true
            (registration.service, registration.checks) = (service, checks)
            return .register(registration)
        case .removeService(let id): return .deregister(node: node, service: id, check: nil)
        case .removeCheck(let id): return .deregister(node: node, service: nil, check: id)
        case .update(let id, let status, let output):
            return .updateCheck(node: node, check: id, status: status, output: output)
        }
    }

    /// This form is stored in state files and sent between releases. Fields may be added to it, but not changed.
    var json: JSONValue {
        switch self {
        case .register(let service, let checks):
            .object([
                "Service": service.map { .service($0, tellsNoTags: true) } ?? .null,
                "Checks": .list(checks.map(\.plan)),
            ])
        case .removeService(let id): .object(["RemoveService": .text(id)])
        case .removeCheck(let id): .object(["RemoveCheck": .text(id)])
        case .update(let id, let status, let output):
            .object(["UpdateCheck": .text(id), "Status": .text(status), "Output": .text(output)])
        }
    }

    package init(_ fields: RequestFields) throws(ConsulFault) {
        if let id: String = try fields.text("RemoveService") {
            self = .removeService(id)
        } else if let id: String = try fields.text("RemoveCheck") {
            self = .removeCheck(id)
        } else if let id: String = try fields.text("UpdateCheck") {
            self = .update(
                check: id, status: try fields.text("Status") ?? "", output: try fields.text("Output") ?? "")
        } else {
            let service: CatalogService? = try fields.all("Service").last.map {
                (value: JSONValue) throws(ConsulFault) in try RequestFields(value).service()
            }
            let checks: [CatalogCheck] = try fields.all("Checks").map(CatalogCheck.init(plan:))
            guard service?.name.isEmpty != true, !checks.contains(where: \.id.isEmpty) else {
                throw ConsulFault(.badRequest, "A service needs a name, and a check needs an ID")
            }
            self = .register(service, checks)
        }
    }
}

extension CatalogCheck {
    /// The check with its whole definition.
    package var plan: JSONValue {
        .object([
            "CheckID": .text(id), "Name": .text(name), "Status": .text(status), "Output": .text(output),
            "ServiceID": .text(serviceID), "Type": .text(type), "Interval": .text(interval),
            "Probe": .text(probe), "EndsServiceAfter": .number(endsServiceAfter), "TTL": .number(span),
            "Notes": .text(notes), "Timeout": .text(timeout), "Definition": .text(definition),
        ])
    }

    init(plan: JSONValue) throws(ConsulFault) {
        let fields = RequestFields(plan)
        func text(_ name: String) throws(ConsulFault) -> String { try fields.text(name) ?? "" }
        self.init(id: try text("CheckID"))
        (name, status, output) = (try text("Name"), try text("Status"), try text("Output"))
        (serviceID, type, notes) = (try text("ServiceID"), try text("Type"), try text("Notes"))
        (interval, timeout) = (try text("Interval"), try text("Timeout"))
        (probe, definition) = (try text("Probe"), try text("Definition"))
        endsServiceAfter = UInt64(clamping: try fields.number("EndsServiceAfter") ?? 0)
        span = UInt64(clamping: try fields.number("TTL") ?? 0)
    }

    private static let ttlPrefix: String = "ttl:"

    /// The form in which the catalog holds a check that its agent owns. It has no TTL for the servers to enforce, so
    /// that renewing the TTL needs no write. The TTL stays readable for an agent that has lost its state.
    var catalogForm: CatalogCheck {
        var check: CatalogCheck = self
        if span > 0 { (check.span, check.probe) = (0, Self.ttlPrefix + String(span)) }
        return check
    }

    /// The reverse of `catalogForm`.
    var agentForm: CatalogCheck {
        guard probe.hasPrefix(Self.ttlPrefix), let ttl = UInt64(probe.dropFirst(Self.ttlPrefix.count))
        else { return self }
        var check: CatalogCheck = self
        (check.span, check.probe) = (ttl, "")
        return check
    }
}
