import Hummingbird
import ServiceLifecycle
import SynodClient

@main struct ReporterCommand {
    /// The arguments are `[PORT [ENDPOINTS]]`.
    static func main() async throws {
        let arguments: ArraySlice<String> = CommandLine.arguments.dropFirst()
        guard let port = Int(arguments.first ?? "8080") else {
            throw ClientError(.invalid, "the port must be a number")
        }
        let settings = ClientSettings(endpoints: [
            arguments.dropFirst().first ?? "127.0.0.1:2379"
        ])
        let instance = try await Instance(at: "127.0.0.1:\(port)", settings: settings)

        let router: Router<BasicRequestContext> = Router()
        router.get("status") { _, _ in try await instance.status() }
        let server: some ApplicationProtocol = Application(
            router: router, configuration: .init(address: .hostname("127.0.0.1", port: port)))

        let group = ServiceGroup(
            services: [server] + instance.services, gracefulShutdownSignals: [.sigterm, .sigint],
            logger: server.logger)
        try await group.run()
    }
}
