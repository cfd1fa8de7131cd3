import ConsulDialect
import NIOCore
import NIOPosix
import Synchronization
import TLS
import TextForms

/// Serves HashiCorp's client agents on the server port. Each call is translated into a request of the HTTP API, so it
/// reaches only what that API reaches. Thread-safe.
///
///     socket ─► TLS ─► ProtocolSelector ─► MultiplexHandler ─► RPCTranslation ─► APIExchange ─► ReplyFormat
package final class RPCServer: Sendable {
    package struct Settings: Sendable {
        /// Nil without a certificate. If it needs client certificates, plaintext is refused.
        package var tls: TLSSettings?
        package var allowsAutoEncrypt: Bool = false
        package var verifiesServerHostname: Bool = false
        /// Whether the port admits only holders of the `encrypt` key. This protocol cannot prove it, so all are refused.
        package var requiresKey: Bool = false

        package init() {}

        fileprivate var verifiesIncoming: Bool { tls?.clientCertificates == .need }
    }

    /// A connection of this protocol begins with one of these.
    package static let firstBytes: [UInt8] = ProtocolSelector.Choice.allCases.map(\.rawValue)
    private static let noticeInterval: TimeAmount = .minutes(1)

    private let settings: Settings
    private let backend: RPCBackend?
    private let notice: @Sendable (String) -> Void
    private let nextNotice = Mutex<NIODeadline>(.distantPast)
    /// By whether they are for enrollment. They are made at first use, and again when the CA of `auto_encrypt` changes.
    private let encryptions = Mutex<[Bool: (settings: TLSSettings, encryption: TLSEncryption)]>([:])

    /// - Parameter server: nil while this server looks for its cluster.
    package init(
        _ server: ConsulServer?, _ settings: Settings, background: NIOThreadPool = .singleton,
        notice: @escaping @Sendable (String) -> Void
    ) {
        (self.settings, self.notice) = (settings, notice)
        backend = server.map { (server: ConsulServer) in
            let context = RPCTranslation.Context(
                datacenter: server.configuration.datacenter,
                verifiesServerHostname: settings.verifiesServerHostname,
                authorities: { settings.tls?.authorityCertificates.map(Self.pem) ?? [] })
            // Anybody can get a certificate from auto_encrypt, unless ACLs prevent it.
            return RPCBackend(
                server: server, context: context, converter: ResponseConverter(background),
                authenticatesAgents: settings.verifiesIncoming && !settings.allowsAutoEncrypt)
        }
    }

    /// Call it on the channel's event loop, before the first byte is passed through the pipeline.
    package func configure(_ channel: any Channel) throws {
        try channel.pipeline.syncOperations.addHandler(ProtocolSelector(self))
    }

    /// Call it when the connections are closed, and before their event loops shut down.
    package func stop() { backend?.converter.stop() }

    func admit(_ channel: any Channel, isEncrypted: Bool) -> RPCBackend.Admission {
        let reason: String
        if settings.requiresKey {
            reason =
                "its RPC cannot prove the encrypt key; to admit it anyway, set encrypt_verify_rpc = false on the servers"
        } else if settings.verifiesIncoming, !isEncrypted {
            reason = "the server has verify_incoming; give the agent a certificate and set verify_outgoing"
        } else if !settings.verifiesIncoming, backend?.server.configuration.requiresCertificates == true {
            reason = "the server's HTTP API requires client certificates; set verify_incoming for RPC as well"
        } else {
            return backend.map { .success($0) } ?? .failure(.noLeader)
        }
        return .failure(refusal(of: channel, reason))
    }

    func encrypt(_ channel: any Channel, forEnrollment: Bool) throws {
        guard var wanted: TLSSettings = settings.tls else {
            throw refusal(of: channel, "it uses TLS, but the server has no cert_file")
        }
        if forEnrollment {
            guard settings.allowsAutoEncrypt else {
                throw refusal(
                    of: channel, "it uses auto_encrypt, but the server does not have auto_encrypt.allow_tls")
            }
            wanted.clientCertificates = .none
        } else if settings.allowsAutoEncrypt {
            wanted.extraAuthority = backend?.server.agentRootCertificate
        }
        try encryptions.withLock { [wanted] in
            if let known = $0[forEnrollment], known.settings == wanted { return known.encryption }
            let encryption = try TLSEncryption(wanted, notice: notice)
            $0[forEnrollment] = (wanted, encryption)
            return encryption
        }.encrypt(channel)
    }

    private func refusal(of channel: any Channel, _ reason: String) -> RPCFailure {
        let text: String =
            "refused the Consul client agent at \(channel.remoteAddress?.ipAddress ?? "an unknown address"): \(reason)"
        nextNotice.withLock {
            guard $0 <= .now() else { return }
            $0 = .now() + Self.noticeInterval
            notice(text)
        }
        return RPCFailure(text)
    }

    private static func pem(_ certificate: [UInt8]) -> String {
        let text: [UInt8] = Base64.encode(certificate)
        let lines: [String] = stride(from: 0, to: text.count, by: 64).map {
            String(decoding: text[$0...].prefix(64), as: UTF8.self)
        }
        return "-----BEGIN CERTIFICATE-----\n\(lines.joined(separator: "\n"))\n-----END CERTIFICATE-----\n"
    }
}
