import CommandSupport
import ConsulCLI
import Runtime
import TextForms

/// `synod agent`: a client agent that is configured by flags.
package enum AgentCommand {
    package static let abstract =
        "Run a Consul client agent that forwards requests to servers."

    private static let flags: [ServerFlag] = AgentPlan.flags + RelayLimits.agentFlags

    private static let details: String = """
        The agent serves the Consul HTTP API and DNS on this machine, registers the machine as \
        a node, and runs the node's health checks. See \
        docs/guides/consul-agents.md.
        """

    private static var help: String {
        let entries: [String] = flags.map { (flag: ServerFlag) -> String in
            let term: String = flag.kind == .bool ? "--\(flag.name)" : "--\(flag.name)=VALUE"
            let text: String = flag.standard.isEmpty ? flag.help : "\(flag.help) Default: \(flag.standard)."
            return "  \(term)\n" + HelpText.wrapped(text, indent: 6)
        }
        return """
            usage: synod agent --join=HOST[:PORT],... [flags]

            \(abstract)

            \(HelpText.wrapped(details))

            Flags:
            \(entries.joined(separator: "\n"))

            """
    }

    package static func run(_ arguments: [String]) -> Int32 {
        if let word = arguments.first, ["help", "-h", "-help", "--help"].contains(word) {
            print(help, terminator: "")
            return 0
        }
        do {
            let (given, words) = try GoSyntax.parseAll(arguments, flags: flags)
            let hostName = AgentSettings.Surroundings.system.hostName
            try run(try AgentPlan(VerbLine(given: given, words: words), hostName: hostName))
            return 0
        } catch {
            let failure = error as? UsageError
            writeAll("synod agent: \(failure?.message ?? reason(of: error))\n", to: 2)
            return failure?.exitCode ?? 1
        }
    }

    /// Returns when the agent has been asked to stop.
    ///
    /// - Parameter reloader: nil for an agent that has no configuration files.
    package static func run(_ plan: AgentPlan, reloader: ConfigurationReloader? = nil) throws {
        try ClientAgent.run(plan, reloader: reloader)
    }
}
