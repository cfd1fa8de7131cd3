import CommandSupport
import ConsulCLI
import ConsulDialect
import FileAccess
import NIOCore
import NIOPosix
import TLS

/// Gets the certificate of a client agent's HTTPS listener from the servers, at each start and then daily. It is kept
/// in a file, so that the listener also works after a restart without servers. Used on the agent's event loop only.
final class AutoEncryptCertificate: @unchecked Sendable {
    struct Settings: Sendable {
        let path: String
        let hosts: [String]
        private(set) var tls: TLSSettings

        init(_ configuration: AgentConfiguration, directory: String?, tls: TLSSettings) throws(UsageError) {
            guard let directory else {
                throw UsageError(message: "auto_encrypt.tls: ports.https needs data_dir for the certificate")
            }
            path = "\(directory)/auto-encrypt.pem"
            hosts = ["localhost", "127.0.0.1", "::1"] + Self.configuredHosts(configuration)
            self.tls = tls
            self.tls.identity = .stored(TLSSettings.Store(path: path), key: nil)
            do { _ = try CertificateRequest.generate(hosts: hosts) } catch {
                throw UsageError(message: "auto_encrypt.dns_san or ip_san: \(error)")
            }
        }

        static func configuredHosts(_ configuration: AgentConfiguration) -> [String] {
            configuration.texts("auto_encrypt.dns_san") + configuration.texts("auto_encrypt.ip_san")
        }
    }

    private static let retryInterval: TimeAmount = .seconds(5)
    /// A certificate is valid for 72 hours. The range keeps agents that started together from renewing together.
    private static let renewalMinutes: ClosedRange<Int64> = 720...1440

    private let settings: Settings
    private let directory: ServerDirectory
    private let log: AgentLog
    private var encryption: TLSEncryption?
    private var nextRequest: NIODeadline = .distantPast
    private var loggedProblem: String?

    init(_ settings: Settings, directory: ServerDirectory, log: AgentLog) {
        (self.settings, self.directory, self.log) = (settings, directory, log)
        encryption = try? TLSEncryption(settings.tls, notice: log.warn)
    }

    /// Closes the connection while there is no certificate.
    func encrypt(_ channel: any Channel) throws {
        guard let encryption else { return channel.close(promise: nil) }
        try encryption.encrypt(channel)
    }

    func renewIfDue() {
        guard nextRequest <= .now(),
            let server: RemoteServer = directory.candidates.filter(\.isUsable).randomElement()
        else { return }
        nextRequest = .distantFuture
        request(from: server).whenComplete { [self] (result: Result<Void, any Error>) in
            do {
                try result.get()
                encryption = try encryption ?? TLSEncryption(settings.tls, notice: log.warn)
                (nextRequest, loggedProblem) = (.now() + .minutes(.random(in: Self.renewalMinutes)), nil)
                log.info("received a certificate for HTTPS")
            } catch {
                let failure = ServerFailure(error)
                let problem: String =
                    failure.status == 404 ? "the server runs an earlier release" : failure.reason
                if problem != loggedProblem {
                    log.warn("cannot get a certificate for HTTPS; retrying: \(problem)")
                }
                (nextRequest, loggedProblem) = (.now() + Self.retryInterval, problem)
            }
        }
    }

    private func request(from server: RemoteServer) -> EventLoopFuture<Void> {
        directory.loop.makeCompletedFuture { try CertificateRequest.generate(hosts: settings.hosts) }.flatMap
        {
            [self] (request: CertificateRequest, key: [UInt8]) in
            let body: JSONValue = .object(["CSR": .text(String(decoding: request.pem, as: UTF8.self))])
            return directory.send(
                ServerRequest(.PUT, AgentProtocolRoute.certificate.path, body: body), to: server
            )
            .flatMap {
                [self] (response: [UInt8]) in
                NIOThreadPool.singleton.runIfActive(eventLoop: directory.loop) { [settings] in
                    let certificate = Array(
                        (try JSONReader.value(in: response)["IssuedCert"]?.string("CertPEM") ?? "").utf8)
                    _ = try CertificateDetails(pem: certificate)
                    try LocalFile.replace(settings.path, with: certificate + key, mode: 0o600)
                }
            }
        }
    }
}
