import Coordination

/// Rules under a name, which tokens and roles may have.
struct AccessPolicy {
    let id: String
    let name: String
    var description = ""
    var rules = ""
    /// Where it counts; empty for everywhere.
    var datacenters: [String] = []

    init(id: String, name: String, description: String, rules: String) {
        (self.id, self.name, self.description, self.rules) = (id, name, description, rules)
    }

    /// As a client has written it.
    init(id: String, _ fields: RequestFields) throws(ConsulFault) {
        self.id = id
        name = try fields.text("Name") ?? ""
        guard !name.isEmpty else { throw ConsulFault("Invalid Policy: no Name is set") }
        guard Self.isName(name) else {
            throw ConsulFault(
                "Invalid Policy: invalid Name. Only alphanumeric characters, '-' and '_' are allowed")
        }
        description = try fields.text("Description") ?? ""
        rules = try fields.text("Rules") ?? ""
        datacenters = try fields.texts("Datacenters") ?? []
        _ = try AccessRules(rules)
    }

    static func isName(_ name: String) -> Bool {
        name.utf8.count <= 128 && name.wholeMatch(of: #/[A-Za-z0-9_-]+/#) != nil
    }

    private var members: [JSONValue.Member] {
        var members: [JSONValue.Member] = [
            .init(name: "ID", value: .text(id)), .init(name: "Name", value: .text(name)),
            .init(name: "Description", value: .text(description)), .init(name: "Rules", value: .text(rules)),
        ]
        if !datacenters.isEmpty { members.append(.init(name: "Datacenters", value: .texts(datacenters))) }
        return members
    }

    var document: CatalogDocument {
        var document = CatalogDocument(
            .policy, id, text: String(decoding: JSONValue.members(members).encoded(), as: UTF8.self))
        document.alias = name.lowercased()
        return document
    }

    /// - Parameter isOfList: without its rules, and with null where it counts everywhere.
    static func json(_ document: CatalogDocument, isOfList: Bool = false) -> JSONValue {
        guard case .members(var members) = JSONValue.kept(document) else { return .null }
        if isOfList {
            members.removeAll { $0.name == "Rules" }
            if !members.contains(where: { $0.name == "Datacenters" }) {
                members.append(.init(name: "Datacenters", value: .null))
            }
        }
        return .members(members + JSONValue.versions(of: document))
    }
}
