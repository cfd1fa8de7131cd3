import CommandSupport
import ConsulAgent
import ConsulCLI
import FoundationEssentials
import Glibc

/// What a link named `consul` on this program does, and `synod consul`: `agent` starts a server from what a Consul's is started
/// with, and the other verbs ask one.
enum ConsulCommand {
    static let abstract = "Ask a server, or start one, as HashiCorp's consul does."

    /// Returns only what a server does not: the exit code where nothing was started.
    static func run(_ arguments: [String]) -> Int32 {
        let rest = Array(arguments.dropFirst())
        switch arguments.first {
        case "agent": return start(rest)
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
        let agent = ConsulVerb(name: "agent", abstract: "Start a server.") { _, _ in }
        let verbs = ConsulVerb.list([agent] + ConsulVerb.all)
        return "Usage: consul [--version] [--help] <command> [<args>]\n\nAvailable commands are:\n\(verbs)"
    }

    /// An unreadable directory is an error, because the agent would start without the settings in it.
    private static func files(in directory: String) throws(UsageError) -> [String] {
        guard access(directory, R_OK | X_OK) == 0 else {
            throw UsageError(
                message: "cannot read -config-dir \(directory): \(String(cString: strerror(errno)))")
        }
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: directory) else {
            throw UsageError(
                message: "cannot list -config-dir \(directory); use -config-file for a single file")
        }
        return names.filter { name in
            var status = stat()
            return stat("\(directory)/\(name)", &status) != 0 || status.st_mode & S_IFMT != S_IFDIR
        }
    }

    private static func start(_ arguments: [String]) -> Int32 {
        let serve = ServeCommand(personality: .consul)
        do throws(UsageError) {
            let configuration = try AgentConfiguration(
                arguments, read: ProcessInput.contents, names: files(in:))
            guard configuration.isTrue("dev") || configuration.isTrue("server") else {
                let plan = try AgentPlan(configuration, hostName: AgentSettings.Surroundings.system.hostName)
                do { try AgentCommand.run(plan) } catch {
                    throw error as? UsageError ?? UsageError(message: "\(error)")
                }
                return 0
            }
            let agent = try AgentSettings(configuration, .system)
            try serve.start([], beneath: agent.flags) { settings in
                settings.notices = agent.notices + settings.notices
                settings.joinsWhatRuns = true
                settings.peerEncryption?.dialling.clientLimits.hostNames =
                    agent.security.serverName.map { [$0] } ?? []
                settings.adjust(ConsulFrontend.self) { frontend in
                    frontend.server.access.ownTokens = agent.ownTokens
                    frontend.registrations = agent.registrations
                    frontend.restrictions = agent.security.restrictions
                }
            }
        } catch {
            serve.fail(error)
        }
    }
}
