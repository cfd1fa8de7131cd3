import Coordination

/// What somebody who logs in is given.
struct BindingRule {
    enum Kind: String {
        case service, node, role, policy
        case template = "templated-policy"
    }

    let method: String
    /// Whom it is for; empty for everybody.
    let selector: String
    let type: Kind
    /// With `${value.NAME}` for what his token says.
    let name: String
    /// The `name` variable of a templated policy, with the same placeholders. Empty if there is none.
    private let variable: String

    init(_ fields: RequestFields) throws(ConsulFault) {
        func invalid(_ text: String) -> ConsulFault { ConsulFault("Invalid Binding Rule: \(text)") }
        method = try fields.text("AuthMethod") ?? ""
        guard !method.isEmpty else { throw invalid("no AuthMethod is set") }
        selector = try fields.text("Selector") ?? ""
        guard let kind = Kind(rawValue: try fields.text("BindType") ?? "") else {
            throw invalid("invalid BindType. Use service, node, role, policy or templated-policy")
        }
        type = kind
        name = try fields.text("BindName") ?? ""
        guard !name.isEmpty else { throw invalid("no BindName is set") }
        variable = try RequestFields(fields.value["BindVars"] ?? .null).text("Name") ?? ""
        guard let needsVariable: Bool = kind == .template ? TemplatedPolicy.named(name)?.needsName : false
        else {
            throw invalid("no templated policy has the name \"\(name)\"")
        }
        guard needsVariable != variable.isEmpty else {
            throw invalid(
                needsVariable
                    ? "BindVars must set Name" : "BindVars is only for templated policies with a variable")
        }
        do { _ = try filter() } catch { throw invalid("invalid Selector: \(error.text)") }
    }

    func document(id: String, description: String) -> CatalogDocument {
        let texts: [(String, String)] = [
            ("ID", id), ("Description", description), ("AuthMethod", method), ("Selector", selector),
            ("BindType", type.rawValue), ("BindName", name),
        ]
        var members: [JSONValue.Member] = texts.map { JSONValue.Member(name: $0.0, value: .text($0.1)) }
        if !variable.isEmpty {
            members.append(.init(name: "BindVars", value: .object(["name": .text(variable)])))
        }
        return CatalogDocument(.bindingRule, id, json: .members(members))
    }

    private func filter() throws(Filter.Fault) -> Filter? {
        selector.isEmpty ? nil : try Filter(selector, of: .object(["value": .null, "list": .null]))
    }

    /// Nil where it is not for whoever says this.
    func grants(
        to claims: JSONValue, in datacenter: String, _ reader: CatalogReader
    ) throws -> AccessGrants? {
        guard (try? filter())?.takes(claims) ?? selector.isEmpty else { return nil }
        if type == .template, variable.isEmpty { return AccessGrants(template: name, name: "") }
        var (bound, rest) = ("", (type == .template ? variable : name)[...])
        while let start = rest.firstRange(of: "${"), let end = rest[start.upperBound...].firstIndex(of: "}") {
            let path = rest[start.upperBound..<end].split(separator: ".").map(String.init)
            // An absent claim is empty, and must not shorten the name to that of another identity.
            guard path.count == 2, path[0] == "value", case .text(let text)? = claims["value"]?[path[1]],
                !text.isEmpty
            else {
                return nil
            }
            bound += rest[..<start.lowerBound] + text
            rest = rest[rest.index(after: end)...]
        }
        bound += rest
        guard AccessPolicy.isName(bound) else { return nil }
        switch type {
        case .service: return AccessGrants(service: bound.lowercased())
        case .node: return AccessGrants(node: bound, in: datacenter)
        case .template: return AccessGrants(template: name, name: bound)
        case .policy:
            return try reader.document(.policy, alias: bound.lowercased()).map {
                AccessGrants(policy: $0.name)
            }
        case .role:
            return try reader.document(.role, alias: bound.lowercased()).map { AccessGrants(role: $0.name) }
        }
    }
}
