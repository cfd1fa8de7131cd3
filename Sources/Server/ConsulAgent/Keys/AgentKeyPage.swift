/// The reference page of the configuration keys, in Markdown.
package enum AgentKeyPage {
    package static var markdown: String {
        let parts: [String] = [introduction] + AgentKeys.sections.map(table) + [definitions]
        return parts.joined(separator: "\n\n") + "\n"
    }

    private static let introduction: String = """
        # Consul configuration keys

        `make reference` generates this page from the code. To change it, edit `Sources/Server/ConsulAgent/Keys`.

        `synod consul agent` knows the configuration keys of Consul 1.7 to 1.21, and treats each in one of three ways. To
        check your files without starting an agent, run `synod consul validate DIRECTORY`. The
        [Consul reference](consul.md#agent-configuration) has the details of the keys that are obeyed.

        | Treatment | Meaning |
        |---|---|
        | Obeyed | The agent does what the description says. |
        | No effect | The agent starts and logs a warning that names the key. |
        | Refused | The agent does not start, and its message names the key and a remedy. |

        An empty string, an empty list, `null` and the values after "unless" cause neither a warning nor a refusal.

        An unknown key or a value of the wrong form stops the start. Keys may have any letter case. A number or a boolean
        may stand in quotes, and one string may stand for a list. The contents of a block that has no effect are not
        checked. A dot means nesting: write `ports.http` as `ports { http = 8500 }`.
        """

    private static func table(_ section: AgentKey.Section) -> String {
        let rows: [String] = section.keys.map { (key: AgentKey) -> String in
            let cells: [String] = [code(key.paths), key.form.name, treatment(of: key), description(of: key)]
            return "| \(cells.joined(separator: " | ")) |"
        }
        let head: [String] = [
            "## \(section.title)\n", "| Key | Value | Treatment | Description |", "|---|---|---|---|",
        ]
        return (head + rows).joined(separator: "\n")
    }

    private static func treatment(of key: AgentKey) -> String {
        let (server, client): (String, String) = (cell(key.onServer, key.form), cell(key.onClient, key.form))
        return server == client ? server : "Server: \(server). Client: \(client)."
    }

    private static func cell(_ support: AgentKey.Support, _ form: ValueForm) -> String {
        func exceptions(_ values: [String]) -> String {
            let possible: [String] = values.filter { (value: String) -> Bool in
                switch form {
                case .bool: Bool(value) != nil
                case .integer, .count, .number: Int(value) != nil
                case .string: Bool(value) == nil && Int(value) == nil
                default: false
                }
            }
            return possible.isEmpty ? "" : " unless " + possible.map { "`\($0)`" }.joined(separator: " or ")
        }
        switch support {
        case .obeyed: return "Obeyed"
        case .noEffect(let harmless, _): return "No effect" + exceptions(harmless)
        case .refused(let harmless, _): return "Refused" + exceptions(harmless)
        }
    }

    private static func description(of key: AgentKey) -> String {
        guard case .noEffect(_, let reason?) = key.onServer else { return key.summary }
        let sentence: String = capitalized(reason) + "."
        return key.summary.isEmpty ? sentence : "\(key.summary) \(sentence)"
    }

    private static var definitions: String {
        let blocks: [(name: String, kind: DefinitionKind)] = [
            ("service", .service), ("service.weights", .weights),
            ("service.tagged_addresses.NAME", .taggedAddress),
            ("service.connect", .connect), ("check", .check),
        ]
        return """
            ## Fields of services and checks

            A definition may have these fields, in snake case or in camel case (`enable_tag_override` or
            `EnableTagOverride`). Any other field stops the start. See [the features](consul.md#features) for the kinds of
            checks that Synod runs.

            | Block | Fields |
            |---|---|
            \(blocks.map { "| `\($0.name)` | \(code($0.kind.fields.keys.sorted())) |" }.joined(separator: "\n"))
            """
    }

    private static func code(_ names: [String]) -> String { names.map { "`\($0)`" }.joined(separator: ", ") }

    private static func capitalized(_ text: String) -> String {
        text.prefix(1).uppercased() + text.dropFirst()
    }
}
