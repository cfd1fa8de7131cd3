/// A policy that every server knows, into which a name is put.
struct TemplatedPolicy {
    let name: String
    /// Whether a name must be given.
    let needsName: Bool
    let description: String
    private let parts: [Part]

    private struct Part {
        let field: String
        /// Nil for everything.
        let suffix: String?
        let level: String
    }

    private static func all(_ field: String, _ level: String = "read") -> Part {
        Part(field: field + "_prefix", suffix: nil, level: level)
    }

    static let service = TemplatedPolicy(
        name: "builtin/service", needsName: true,
        description:
            "Gives the token or role permissions to register a service and discover services in the catalog.",
        parts: [
            Part(field: "service", suffix: "", level: "write"),
            Part(field: "service", suffix: "-sidecar-proxy", level: "write"), all("service"), all("node"),
        ])
    static let node = TemplatedPolicy(
        name: "builtin/node", needsName: true,
        description: "Gives the token or role permissions for a register an agent/node into the catalog.",
        parts: [Part(field: "node", suffix: "", level: "write"), all("service")])
    static let names = TemplatedPolicy(
        name: "builtin/dns", needsName: false,
        description: "Gives the token or role permissions for the Consul DNS to query services.",
        parts: [all("node"), all("service"), all("query")])

    private static let nomadServer = TemplatedPolicy(
        name: "builtin/nomad-server", needsName: false,
        description: "Grants the permissions that a Nomad server needs.",
        parts: [
            Part(field: "acl", suffix: nil, level: "write"), all("agent"), all("node"),
            all("service", "write"),
        ])
    private static let nomadClient = TemplatedPolicy(
        name: "builtin/nomad-client", needsName: false,
        description: "Grants the permissions that a Nomad client needs.",
        parts: [all("agent"), all("node"), all("service", "write"), all("key")])
    static let known = [service, node, names, nomadServer, nomadClient]

    static func named(_ name: String) -> TemplatedPolicy? { known.first { $0.name == name } }

    /// With the place of the name marked where none is given.
    func rules(for name: String?) -> String {
        parts.map { part in
            if part.field == "acl" { return "acl = \"\(part.level)\"" }
            let subject = part.suffix.map { (name ?? "{{.Name}}") + $0 } ?? ""
            return "\(part.field) \"\(subject)\" {\n\tpolicy = \"\(part.level)\"\n}"
        }.joined(separator: "\n")
    }

    static let management: String = {
        func single(_ name: String) -> String { "\(name) = \"write\"" }
        func every(_ name: String, _ more: String = "") -> String {
            "\(name)_prefix \"\" {\n\tpolicy = \"write\"\n\(more)}"
        }
        let parts = [
            single("acl"), every("agent"), every("event"), every("key"), single("keyring"), every("node"),
            single("operator"), every("query"), every("service", "\tintentions = \"write\"\n"),
            every("session"),
        ]
        return "\n" + parts.joined(separator: "\n")
    }()
}
