import Coordination

/// What a token or a role gives: policies, and what follows from being a service or a node.
struct AccessGrants {
    struct Identity: Equatable {
        let name: String
        /// Where it counts; empty for everywhere.
        let datacenters: [String]
    }

    /// One of the policies that every server knows, with the name that is put into it.
    struct Template: Equatable {
        let template: String
        let name: String
        let datacenters: [String]
    }

    /// By their ids.
    private(set) var policies: [String] = []
    private(set) var roles: [String] = []
    private(set) var services: [Identity] = []
    private(set) var nodes: [Identity] = []
    private(set) var templates: [Template] = []

    init() {}

    init(service: String) { services = [Identity(name: service, datacenters: [])] }
    init(node: String, in datacenter: String) { nodes = [Identity(name: node, datacenters: [datacenter])] }
    init(role: String) { roles = [role] }
    init(policy: String) { policies = [policy] }
    init(template: String, name: String) {
        templates = [Template(template: template, name: name, datacenters: [])]
    }

    /// Reads what a client has written.
    init(_ fields: RequestFields, in reader: CatalogReader) throws {
        try self.init(linksIn: fields, reader)
        for each in templates
        where TemplatedPolicy.named(each.template)?.needsName == true && each.name.isEmpty {
            throw ConsulFault("validation error for templated policy \"\(each.template)\": name is required")
        }
    }

    /// Policies and roles may be named; they are kept by their ids.
    private init(linksIn fields: RequestFields, _ reader: CatalogReader) throws {
        try self.init(identitiesIn: fields)
        policies = try Self.links(fields.value["Policies"], .policy, in: reader)
        roles = try Self.links(fields.value["Roles"], .role, in: reader)
    }

    /// Reads only the identities and templated policies, which refer to nothing else.
    init(identitiesIn fields: RequestFields) throws {
        services = try Self.elements(fields.value["ServiceIdentities"]).map { element in
            let name = try element.text("ServiceName") ?? ""
            guard !name.isEmpty else {
                throw ConsulFault("Service identity is missing the service name field on this token")
            }
            guard Self.isIdentity(name) else {
                throw ConsulFault(
                    "Service identity \"\(name)\" has an invalid name. Only lowercase alphanumeric characters, '-' and '_' are "
                        + "allowed")
            }
            return Identity(name: name, datacenters: try element.texts("Datacenters") ?? [])
        }
        nodes = try Self.elements(fields.value["NodeIdentities"]).map { element in
            let (name, datacenter) = (
                try element.text("NodeName") ?? "", try element.text("Datacenter") ?? ""
            )
            guard !name.isEmpty, !datacenter.isEmpty else {
                throw ConsulFault(
                    "Node identity is missing the node name or the datacenter field on this token")
            }
            return Identity(name: name, datacenters: [datacenter])
        }
        templates = try Self.elements(fields.value["TemplatedPolicies"]).map { element in
            let template = try element.text("TemplateName") ?? ""
            guard TemplatedPolicy.named(template) != nil else {
                throw ConsulFault("no such ACL templated policy with Name \"\(template)\"")
            }
            let variables = RequestFields(element.value["TemplateVariables"] ?? .null)
            return Template(
                template: template, name: try variables.text("Name") ?? "",
                datacenters: try element.texts("Datacenters") ?? [])
        }
    }

    private static func elements(_ value: JSONValue?) -> [RequestFields] {
        guard case .list(let elements)? = value else { return [] }
        return elements.map(RequestFields.init)
    }

    private static func isIdentity(_ name: String) -> Bool {
        name.wholeMatch(of: #/[a-z0-9]([a-z0-9_-]*[a-z0-9])?/#) != nil
    }

    private static func links(
        _ value: JSONValue?, _ kind: CatalogDocument.Kind, in reader: CatalogReader
    ) throws -> [String] {
        try elements(value).map { link in
            let (id, name) = (try link.text("ID") ?? "", try link.text("Name") ?? "")
            guard id.isEmpty else {
                guard let found = try reader.document(kind, id.lowercased()) else {
                    throw ConsulFault("No such ACL \(kind) with ID \"\(id)\"")
                }
                return found.name
            }
            guard let found = try reader.document(kind, alias: name.lowercased()) else {
                throw ConsulFault("No such ACL \(kind) with name \"\(name)\"")
            }
            return found.name
        }
    }

    var isEmpty: Bool {
        policies.isEmpty && roles.isEmpty && services.isEmpty && nodes.isEmpty && templates.isEmpty
    }

    mutating func add(_ other: AccessGrants) {
        policies += other.policies.filter { !policies.contains($0) }
        roles += other.roles.filter { !roles.contains($0) }
        services += other.services.filter { !services.contains($0) }
        nodes += other.nodes.filter { !nodes.contains($0) }
        templates += other.templates.filter { !templates.contains($0) }
    }

    // MARK: Telling

    /// With the names that policies and roles have now, without those that are gone, and nothing for what is empty.
    func members(in reader: CatalogReader) throws -> [JSONValue.Member] {
        func links(_ ids: [String], _ kind: CatalogDocument.Kind) throws -> JSONValue {
            .list(
                try ids.compactMap { id in
                    try reader.document(kind, id).map { document in
                        .object(["ID": .text(id), "Name": JSONValue.kept(document)["Name"] ?? .null])
                    }
                })
        }
        let parts: [(String, JSONValue)] = [
            ("Policies", try links(policies, .policy)), ("Roles", try links(roles, .role)),
            (
                "ServiceIdentities",
                .list(services.map { Self.element([("ServiceName", .text($0.name))], $0.datacenters) })
            ),
            (
                "NodeIdentities",
                .list(
                    nodes.map {
                        .object(["NodeName": .text($0.name), "Datacenter": .text($0.datacenters.first ?? "")])
                    })
            ),
            (
                "TemplatedPolicies",
                .list(
                    templates.map { template in
                        let variables =
                            template.name.isEmpty
                            ? []
                            : [
                                ("TemplateVariables", JSONValue.object(["name": .text(template.name)]))
                            ]
                        return Self.element(
                            [("TemplateName", .text(template.template))] + variables, template.datacenters)
                    })
            ),
        ]
        return parts.filter { $0.1 != .list([]) }.map { .init(name: $0.0, value: $0.1) }
    }

    private static func element(_ members: [(String, JSONValue)], _ datacenters: [String]) -> JSONValue {
        let places = datacenters.isEmpty ? [] : [("Datacenters", JSONValue.texts(datacenters))]
        return .members((members + places).map { .init(name: $0.0, value: $0.1) })
    }

    // MARK: Judging

    /// Everything that follows from it in a datacenter.
    func rules(from cache: PolicyCache, _ reader: CatalogReader) throws -> [CompiledRules] {
        var rules = try ownRules(from: cache, reader)
        // A role can list roles, including itself.
        var (pending, visited): ([String], Set<String>) = (roles, [])
        while let id = pending.popLast() {
            guard visited.insert(id).inserted, let role = try reader.document(.role, id) else { continue }
            let grants = try AccessGrants(RequestFields(.kept(role)), in: reader, skipsAbsent: true)
            rules += try grants.ownRules(from: cache, reader)
            pending += grants.roles
        }
        return rules
    }

    /// The rules of the policies, identities and templates, without those of the roles.
    private func ownRules(from cache: PolicyCache, _ reader: CatalogReader) throws -> [CompiledRules] {
        func counts(_ datacenters: [String]) -> Bool {
            datacenters.isEmpty || datacenters.contains(cache.datacenter)
        }
        var rules: [AccessRules] = []
        for (template, identities) in [(TemplatedPolicy.service, services), (.node, nodes)] {
            for identity in identities where counts(identity.datacenters) {
                rules.append(try AccessRules(template.rules(for: identity.name)))
            }
        }
        for template in templates where counts(template.datacenters) {
            guard let known = TemplatedPolicy.named(template.template) else { continue }
            rules.append(try AccessRules(known.rules(for: template.name)))
        }
        let compiled: [CompiledRules] = try policies.compactMap {
            try reader.document(.policy, $0).map(cache.rules)
        }
        return rules.isEmpty ? compiled : compiled + [CompiledRules(rules.flatMap(\.rules))]
    }

    /// - Parameter skipsAbsent: what is kept may name policies that are gone since.
    init(_ fields: RequestFields, in reader: CatalogReader, skipsAbsent: Bool) throws {
        func present(_ name: String, _ kind: CatalogDocument.Kind) throws -> JSONValue {
            .list(
                try Self.elements(fields.value[name]).filter {
                    try reader.document(kind, try $0.text("ID") ?? "") != nil
                }.map(\.value))
        }
        guard case .members(let members) = fields.value else {
            self.init()
            return
        }
        let links = [("Policies", CatalogDocument.Kind.policy), ("Roles", .role)]
        let rest = members.filter { member in !links.contains { $0.0 == member.name } }
        let kept = try links.map { JSONValue.Member(name: $0.0, value: try present($0.0, $0.1)) }
        try self.init(linksIn: RequestFields(.members(rest + kept)), reader)
    }
}
