import Coordination
import NIOHTTP1

// How clients write what they register.
extension RequestFields {
    /// By name.
    package func pairs(_ name: String) throws(ConsulFault) -> [CatalogPair]? {
        guard case .members(let members)? = value[name] else { return nil }
        var pairs: [CatalogPair] = []
        for member in members {
            // Go decodes null as an empty string.
            guard case .text(let text) = member.value == .null ? .text("") : member.value else {
                throw ConsulFault(
                    .badRequest, "Request decode failed: \(name).\(member.name) is not a string")
            }
            pairs.append(CatalogPair(member.name, text))
        }
        return pairs.sorted { $0.name < $1.name }
    }

    package func number(_ name: String) throws(ConsulFault) -> Int64? {
        switch value[name] {
        case nil, .null: return nil
        case .number(let text):
            if let number = Int64(text) { return number }
            fallthrough
        default: throw ConsulFault(.badRequest, "Request decode failed: \(name) is not an integer")
        }
    }

    /// - Parameter meta: what the field with further names and values is called.
    package func node(meta: String = "Meta") throws(ConsulFault) -> CatalogNode {
        var node = CatalogNode(name: try text("Node") ?? "", address: try text("Address") ?? "")
        node.id = try text("ID") ?? ""
        guard node.id.isEmpty || UniqueID(node.id) != nil else {
            throw ConsulFault("Bad node ID: uuid string is wrong length")
        }
        node.taggedAddresses = try pairs("TaggedAddresses")
        node.meta = try pairs(meta)
        return node
    }

    package func service() throws(ConsulFault) -> CatalogService {
        var name = try text("Service") ?? ""
        if name.isEmpty { name = try text("Name") ?? "" }
        let id = try text("ID") ?? ""
        var service = CatalogService(id: id.isEmpty ? name : id, name: name)
        service.tags = try texts("Tags")
        service.address = try text("Address") ?? ""
        service.port = try number("Port") ?? 0
        service.meta = try pairs("Meta")
        if let weights = value["Weights"], weights != .null {
            let fields = RequestFields(weights)
            service.weights = (try fields.number("Passing") ?? 0, try fields.number("Warning") ?? 0)
        }
        service.enablesTagOverride = value["EnableTagOverride"] == .flag(true)
        service.mesh = try mesh()
        if case .members(let members)? = value["TaggedAddresses"] {
            var addresses: [CatalogService.Address] = []
            for member in members {
                let fields = RequestFields(member.value)
                addresses.append(
                    .init(
                        name: member.name, address: try fields.text("Address") ?? "",
                        port: try fields.number("Port") ?? 0))
            }
            service.taggedAddresses = addresses.sorted { $0.name < $1.name }
        }
        return service
    }

    package func check() throws(ConsulFault) -> CatalogCheck {
        let name = try text("Name") ?? ""
        let id = try text("CheckID") ?? ""
        var check = CatalogCheck(id: id.isEmpty ? name : id)
        check.name = name
        if let status = try text("Status"), !status.isEmpty { check.status = status }
        check.notes = try text("Notes") ?? ""
        check.output = try text("Output") ?? ""
        check.serviceID = try text("ServiceID") ?? ""
        check.type = try text("Type") ?? ""
        if let definition = value["Definition"], definition != .null, definition != .object([:]) {
            check.definition = String(decoding: definition.encoded(), as: UTF8.self)
        }
        return check
    }

    /// Accepting another namespace would merge what the client means to keep apart.
    package func refuseEnterpriseFields() throws(ConsulFault) {
        for name in ["Namespace", "Partition"] {
            guard let given: String = try text(name), !given.isEmpty, given != "default" else { continue }
            throw ConsulFault(
                .badRequest, "Invalid \(name) \"\(given)\": \(name)s are a Consul Enterprise feature")
        }
    }

}

extension CatalogService {
    /// A service can listen on such an address, but no client can connect to it.
    package func refuseUnspecifiedAddress(with status: HTTPResponseStatus) throws(ConsulFault) {
        if ["0.0.0.0", "::", "[::]"].contains(address) {
            throw ConsulFault(status, "Invalid service address")
        }
    }

}
