import CommandSupport
import ConsulAgent
import ConsulCLI
import FoundationEssentials
import Glibc
import Runtime
import ServerConfiguration

/// What a link named `consul` on this program does, and `synod consul`: `agent` starts a server from what a Consul's is started
/// with, and the other verbs ask one.
package enum ConsulCommand {
    package static let abstract = "Run the Consul-compatible CLI, or start a Consul agent."
    private static let versionAbstract: String = "Print the Consul API version and the Synod version."

    /// Returns only what a server does not: the exit code where nothing was started.
    package static func run(_ arguments: [String]) -> Int32 {
        let rest = Array(arguments.dropFirst())
        let wantsCommandHelp: Bool = rest.contains { ConsulHelp.flags.contains($0) }
        switch arguments.first {
        case "agent" where wantsCommandHelp:
            print(AgentHelp.page)
            return 0
        case "agent": return start(rest)
        case "validate" where wantsCommandHelp:
            print(ValidateCommand.help)
            return 0
        case "validate": return ValidateCommand.run(rest, names: files(in:))
        case "configuration-reference":
            // The help does not list this command, because it exists for `make reference`.
            print(AgentKeyPage.markdown, terminator: "")
            return 0
        case "version" where wantsCommandHelp:
            print(ConsulHelp.page(usage: "version", text: versionAbstract, sections: []))
            return 0
        case "version" where ["-format=json", "--format=json"].contains(rest.joined(separator: "=")):
            print(#"{"Version": "\#(Versions.consul)", "Revision": "", "Prerelease": ""}"#)
            return 0
        case "version", "--version", "-version", "-v":
            print("Consul v\(Versions.consul)\n\(Versions.line)")
            return 0
        default:
            if let code = ConsulVerb.run(arguments) { return code }
            let asksForHelp = ["-h", "-help", "--help", "help"].contains(arguments.first)
            writeAll(help, to: asksForHelp ? 1 : 2)
            return asksForHelp ? 0 : 127
        }
    }

    private static var help: String {
        let commands: String = ConsulHelp.list(
            below: "",
            adding: [
                "agent": AgentHelp.abstract, "validate": ValidateCommand.abstract, "version": versionAbstract,
            ])
        return """
            Usage: consul [--version] [--help] <command> [<args>]

            Available commands are:
            \(commands)

            Run a command with --help for its subcommands and options.

            """
    }

    /// An unreadable directory is an error, because the agent would start without the settings in it.
    private static func files(in directory: String) throws(UsageError) -> [String] {
        guard access(directory, R_OK | X_OK) == 0 else {
            throw UsageError(
                message: "cannot read -config-dir \(directory): \(String(cString: strerror(errno)))")
        }
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: directory) else {
            throw UsageError(
                message: "cannot list -config-dir \(directory)")
        }
        return names.filter { name in
            var status = stat()
            return stat("\(directory)/\(name)", &status) != 0 || status.st_mode & S_IFMT != S_IFDIR
        }
    }

    private static func start(_ arguments: [String]) -> Int32 {
        let serve = ServeCommand(personality: .consul)
        do throws(UsageError) {
            let read: @Sendable () throws(UsageError) -> AgentConfiguration = { () throws(UsageError) in
                try AgentConfiguration(arguments, read: ProcessInput.contents, names: files(in:))
            }
            let configuration = try read()
            guard configuration.isServer else {
                let plan = try AgentPlan(configuration, hostName: AgentSettings.Surroundings.system.hostName)
                try configuration.validateDefinitions(allowsScripts: plan.scripts != .none)
                try AgentFiles.writePID(configuration)
                let reloader = ConfigurationReloader(
                    running: configuration, allowsScripts: plan.scripts != .none, read: read)
                do { try AgentCommand.run(plan, reloader: reloader) } catch {
                    throw error as? UsageError ?? UsageError(message: reason(of: error))
                }
                return 0
            }
            let agent = try AgentSettings(configuration, .system)
            // An environment variable can still enable scripts, so the reloader decides about those.
            try configuration.validateDefinitions(allowsScripts: true)
            try AgentFiles.writePID(configuration)
            let rejoining: String? = try agent.membership?.prepareDirectory()
            try serve.start([], beneath: agent.flags) { settings in
                settings.notices =
                    agent.notices + [rejoining, agent.bootstrapNotice].compactMap(\.self) + settings.notices
                settings.joinsWhatRuns = true
                settings.server.joinDatacenter = agent.flags["consul-datacenter"] ?? "dc1"
                settings.membership = agent.membership
                settings.server.peerPortSharing = agent.agentPort.sharing
                settings.peerEncryption?.dialling.clientLimits.hostNames =
                    agent.security.serverName.map { [$0] } ?? []
                // As in Consul, only verify_server_hostname makes the name in a certificate from ca_file matter.
                if agent.flags["peer-trusted-ca-file"] != nil {
                    settings.peerEncryption?.dialling.verifiesHostName = agent.security.serverName != nil
                }
                if let key = agent.peerKey { settings.peerEncryption = (key, key) }
                // The console does not use Consul's routes, so it would show what they block.
                var blocksConsole: Bool = false
                settings.adjust(ConsulFrontend.self) { frontend in
                    blocksConsole =
                        frontend.servesConsole && !agent.security.restrictions.blockedPrefixes.isEmpty
                    if blocksConsole { frontend.servesConsole = false }
                    frontend.server.access.ownTokens = agent.ownTokens
                    frontend.server.access.issuesAgentCertificates = agent.security.allowsAutoEncrypt
                    (frontend.server.dns, frontend.server.node) = (agent.dns, agent.ownNode)
                    frontend.reloader = ConfigurationReloader(
                        running: configuration, allowsScripts: frontend.server.scripts != .none, read: read)
                    frontend.restrictions = agent.security.restrictions
                    frontend.agentSettings = configuration.localSettings(node: frontend.server.nodeName)
                    frontend.use(agent.agentPort, agent.membership, gossip: agent.gossip)
                }
                if blocksConsole {
                    settings.notices.append(
                        "the web console is not served at /ui/, because http_config.block_endpoints is set")
                }
            }
        } catch {
            serve.fail(error)
        }
    }
}
