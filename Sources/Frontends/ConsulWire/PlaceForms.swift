import Coordination
import TextForms

// How nodes, services and checks are told.

extension JSONValue {
    package static func pairs(_ pairs: [CatalogPair]?) -> JSONValue {
        pairs.map { .members($0.map { Member(name: $0.name, value: .text($0.value)) }) } ?? .null
    }

    private static func proxy() -> JSONValue {
        .object(["Mode": .text(""), "MeshGateway": .object([:]), "Expose": .object([:])])
    }

    private static func weights(_ service: CatalogService) -> JSONValue {
        .object(["Passing": .number(service.weights.passing), "Warning": .number(service.weights.warning)])
    }

    private static func addresses(_ service: CatalogService) -> JSONValue? {
        service.taggedAddresses.map { addresses in
            .members(
                addresses.map {
                    Member(
                        name: $0.name,
                        value: .object(["Address": .text($0.address), "Port": .number($0.port)]))
                })
        }
    }

    package static func node(_ node: CatalogNode, in datacenter: String) -> JSONValue {
        .object([
            "ID": .text(node.id), "Node": .text(node.name), "Address": .text(node.address),
            "Datacenter": .text(datacenter), "TaggedAddresses": pairs(node.taggedAddresses),
            "Meta": pairs(node.meta), "CreateIndex": .number(node.created),
            "ModifyIndex": .number(node.modified),
        ])
    }

    /// - Parameter tellsNoTags: a service without tags has null, as in the answer to a transaction.
    package static func service(_ service: CatalogService, tellsNoTags: Bool = false) -> JSONValue {
        let tags: JSONValue = tellsNoTags && service.tags == nil ? .null : .texts(service.tags ?? [])
        var members: [Member] = [
            Member(name: "ID", value: .text(service.id)), Member(name: "Service", value: .text(service.name)),
            Member(name: "Tags", value: tags), Member(name: "Address", value: .text(service.address)),
        ]
        if let addresses = addresses(service) {
            members.append(Member(name: "TaggedAddresses", value: addresses))
        }
        let mesh = service.meshFields
        for name in ["Kind", "Locality", "SocketPath"] {
            if let value = mesh[name] { members.append(Member(name: name, value: value)) }
        }
        guard
            case .members(let rest) = JSONValue.object([
                "Meta": pairs(service.meta), "Port": .number(service.port), "Weights": weights(service),
                "EnableTagOverride": .flag(service.enablesTagOverride), "Proxy": mesh["Proxy"] ?? proxy(),
                "Connect": mesh["Connect"] ?? .object([:]),
                "CreateIndex": .number(service.created), "ModifyIndex": .number(service.modified),
            ])
        else { return .null }
        return .members(members + rest.filter { $0.name != "Port" || service.port != 0 })
    }

    /// A service with its node, side by side.
    package static func offer(_ node: CatalogNode, _ service: CatalogService, in datacenter: String)
        -> JSONValue
    {
        let mesh = service.meshFields
        var members: [Member] = [
            Member(name: "ID", value: .text(node.id)), Member(name: "Node", value: .text(node.name)),
            Member(name: "Address", value: .text(node.address)),
            Member(name: "Datacenter", value: .text(datacenter)),
            Member(name: "TaggedAddresses", value: pairs(node.taggedAddresses)),
            Member(name: "NodeMeta", value: pairs(node.meta)),
            Member(name: "ServiceKind", value: mesh["Kind"] ?? .text("")),
            Member(name: "ServiceID", value: .text(service.id)),
            Member(name: "ServiceName", value: .text(service.name)),
            Member(name: "ServiceTags", value: .texts(service.tags ?? [])),
            Member(name: "ServiceAddress", value: .text(service.address)),
        ]
        if let addresses = addresses(service) {
            members.append(Member(name: "ServiceTaggedAddresses", value: addresses))
        }
        if let locality = mesh["Locality"] {
            members.append(Member(name: "ServiceLocality", value: locality))
        }
        guard
            case .members(let rest) = JSONValue.object([
                "ServiceWeights": weights(service), "ServiceMeta": pairs(service.meta ?? []),
                "ServicePort": .number(service.port), "ServiceSocketPath": mesh["SocketPath"] ?? .text(""),
                "ServiceEnableTagOverride": .flag(service.enablesTagOverride),
                "ServiceProxy": mesh["Proxy"] ?? proxy(),
                "ServiceConnect": mesh["Connect"] ?? .object([:]), "CreateIndex": .number(service.created),
                "ModifyIndex": .number(service.modified),
            ])
        else { return .null }
        return .members(members + rest)
    }

    /// - Parameter service: that the check is about; nil where it is about the node.
    package static func check(
        _ check: CatalogCheck, on node: String, of service: CatalogService?, tellsNoTags: Bool = false
    ) -> JSONValue {
        let definition: JSONValue? =
            check.definition.isEmpty ? nil : try? JSONReader.value(in: Array(check.definition.utf8))
        let tags: JSONValue = tellsNoTags && service?.tags == nil ? .null : .texts(service?.tags ?? [])
        return .object([
            "Node": .text(node), "CheckID": .text(check.id), "Name": .text(check.name),
            "Status": .text(check.status), "Notes": .text(check.notes), "Output": .text(check.output),
            "ServiceID": .text(check.serviceID), "ServiceName": .text(service?.name ?? ""),
            "ServiceTags": tags,
            "Type": .text(check.type), "Interval": .text(check.interval), "Timeout": .text(check.timeout),
            "ExposedPort": .number(0), "Definition": definition ?? .members([]),
            "CreateIndex": .number(check.created),
            "ModifyIndex": .number(check.modified),
        ])
    }
}
