import CommandSupport
import TextForms

/// The help pages of `synod consul`, laid out like those of HashiCorp's CLI.
package enum ConsulHelp {
    /// The arguments that ask for help.
    package static let flags: [String] = ["-h", "-help", "--help"]

    /// The summary of each command that only has subcommands.
    private static let groups: [String: String] = [
        "acl": "Manage ACL tokens, policies and roles.",
        "acl auth-method": "Manage ACL auth methods.",
        "acl binding-rule": "Manage ACL binding rules.",
        "acl templated-policy": "Inspect the built-in templated policies.",
        "acl policy": "Manage ACL policies.",
        "acl role": "Manage ACL roles.",
        "acl token": "Manage ACL tokens.",
        "catalog": "List datacenters, nodes and services.",
        "kv": "Read and write the KV store.",
        "operator": "Inspect and change the cluster's configuration.",
        "operator autopilot": "Read and change the Autopilot configuration.",
        "operator raft": "List and remove the servers of the cluster.",
        "services": "Register and deregister services.",
        "snapshot": "Save, restore and inspect snapshots of the Consul state.",
        "tls": "Create a CA and certificates for agents.",
        "tls ca": "Create a CA.",
        "tls cert": "Create certificates for agents and the CLI.",
    ]

    /// The help of one command. Sections without flags are left out.
    package static func page(
        usage: String, text: String, sections: [(title: String, flags: [ServerFlag])]
    ) -> String {
        var parts: [String] = ["Usage: consul \(usage)", HelpText.wrapped(text, indent: 2)]
        for section: (title: String, flags: [ServerFlag]) in sections where !section.flags.isEmpty {
            parts += [section.title, section.flags.map(entry).joined(separator: "\n")]
        }
        return parts.joined(separator: "\n\n")
    }

    /// The help of a command that only has subcommands, such as `kv` or `acl token`.
    static func group(_ name: String) -> String {
        let head: String = page(
            usage: "\(name) <subcommand> [options] [args]", text: groups[name] ?? "", sections: [])
        return "\(head)\n\nSubcommands:\n\(list(below: name))\n"
    }

    /// Lists the direct subcommands of `group`, or the top-level commands if it is empty.
    ///
    /// - Parameter others: the summaries of further commands, by name.
    package static func list(below group: String, adding others: [String: String] = [:]) -> String {
        let prefix: String = group.isEmpty ? "" : group + " "
        var summaries: [String: String] = others
        for verb: ConsulVerb in ConsulVerb.all where verb.name.hasPrefix(prefix) {
            let word = String(verb.name.dropFirst(prefix.count).prefix { $0 != " " })
            summaries[word] = groups[prefix + word] ?? verb.abstract
        }
        let column: Int = (summaries.keys.map(\.count).max() ?? 0) + 4
        let lines: [String] = summaries.keys.sorted().map { (name: String) -> String in
            HelpText.entry(name, summaries[name] ?? "", column: column)
        }
        return lines.joined(separator: "\n")
    }

    private static func entry(_ flag: ServerFlag) -> String {
        let value: String =
            switch flag.kind {
            case .bool: ""
            case .unsigned, .integer: "=<number>"
            case .duration: "=<duration>"
            default: "=<value>"
            }
        return "  -\(flag.name)\(value)\n" + HelpText.wrapped(flag.help, indent: 5)
    }
}
