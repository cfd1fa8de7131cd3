import ConsulWire
import Coordination
import TextForms

/// A `service` or `check` block of an agent's configuration, validated as the HTTP API would validate it.
package struct AgentDefinition: Sendable {
    /// A service or a check on the agent's node. IDs are compared as the catalog compares them.
    package struct Item: Hashable, Sendable {
        package enum Kind: String, Sendable { case service, check }

        package let kind: Kind
        package let id: String

        package init(_ kind: Kind, _ id: String) { (self.kind, self.id) = (kind, id) }

        package static func == (left: Item, right: Item) -> Bool {
            left.kind == right.kind && CatalogNames.areSame(left.id, right.id)
        }

        package func hash(into hasher: inout Hasher) { hasher.combine(CatalogNames.identity(of: id)) }
    }

    package struct Invalid: Error {
        /// Names the definition and says what is wrong with it.
        package let message: String
    }

    /// The path below `/v1/agent/` that registers the definition.
    package let path: String
    /// The definition as JSON.
    package let body: String
    /// The service or check itself.
    package let item: Item
    /// Everything that registering it creates: `item`, a sidecar service, and their checks.
    package let items: [Item]
    /// The service to which a separate check belongs.
    package let service: Item?
    /// The definition's own ACL token; empty if it has none.
    package let token: String

    package init(path: String, body: String, allowsScripts: Bool) throws(Invalid) {
        let fields = RequestFields((try? JSONReader.value(in: Array(body.utf8))) ?? .null)
        let kind: Item.Kind = path.hasPrefix("service/") ? .service : .check
        var services: [CatalogService] = []
        var checks: [CatalogCheck] = []
        var (owner, token): (String, String) = ("", "")
        do throws(ConsulFault) {
            token = try fields.text("Token") ?? ""
            if kind == .service {
                let main = try fields.agentService()
                (services, checks) = ([main.service], main.checks)
                if let sidecar = try fields.sidecar(of: main.service, among: [])?.agentService() {
                    services.append(sidecar.service)
                    checks += sidecar.checks
                }
            } else {
                checks = [try fields.separateCheck()]
                owner = checks[0].serviceID
            }
            guard allowsScripts || !checks.contains(where: { $0.type == "script" }) else {
                throw ConsulFault(
                    "Scripts are disabled on this agent; set enable_local_script_checks and restart the agent"
                )
            }
        } catch {
            let name: String = ["ID", "Name"].compactMap { try? fields.text($0) }.first { !$0.isEmpty } ?? ""
            throw Invalid(message: "\(kind.rawValue) \"\(name)\": \(error.text)")
        }
        let items: [Item] = services.map { Item(.service, $0.id) } + checks.map { Item(.check, $0.id) }
        self.path = path
        self.body = body
        self.token = token
        self.items = items
        item = items[0]
        service = owner.isEmpty ? nil : Item(.service, owner)
    }
}
