import NIOCore
import NIOSSL

/// Encrypts the connections of a command that calls a server: whom it trusts, and as whom it shows itself, if at all.
package final class TLSCaller: Sendable {
    private let context: NIOSSLContext

    /// Files of PEM. Throws `TLSFailure`.
    ///
    /// - Parameters:
    ///   - authorities: who may vouch for the server; nil for those whom the system trusts.
    ///   - key: nil where it stands beside the certificate.
    ///   - verifies: whether anybody has to vouch for the server, and for its name.
    ///   - protocols: spoken on top of it, by their names in ALPN.
    ///   - extraAuthorities: a file of further CA certificates. It is ignored if it cannot be read.
    package init(
        authorities: String?, certificate: String?, key: String?, verifies: Bool = true,
        protocols: [String] = [], extraAuthorities: String? = nil
    ) throws(TLSFailure) {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.applicationProtocols = protocols
        if !verifies { configuration.certificateVerification = .none }
        if let authorities {
            configuration.trustRoots = .certificates(
                try StoreContent(TLSSettings.Store(path: authorities)).certificates)
        }
        if let extraAuthorities,
            let content: StoreContent = try? StoreContent(TLSSettings.Store(path: extraAuthorities))
        {
            configuration.additionalTrustRoots = [.certificates(content.certificates)]
        }
        if let certificate {
            let content = try StoreContent(TLSSettings.Store(path: certificate))
            let other = try key.map { path throws(TLSFailure) in
                try StoreContent.key(TLSSettings.Store(path: path))
            }
            guard let key = other ?? content.key else {
                throw TLSFailure(
                    description: "\(certificate): the file contains no private key, and no key file was given"
                )
            }
            configuration.certificateChain = content.certificates.map { .certificate($0) }
            configuration.privateKey = .privateKey(key)
        }
        do { context = try NIOSSLContext(configuration: configuration) } catch {
            throw TLSFailure(
                description: "\(certificate ?? ""): the private key does not match the certificate (\(error))"
            )
        }
    }

    /// For a client without a certificate.
    ///
    /// - Parameters:
    ///   - pem: the CA certificates themselves, or nil for the system's trust store and `extraAuthorities`.
    ///   - verifiesHost: false leaves the name to a `ServerNameCheck`.
    package init(
        trusting pem: [UInt8]?, verifiesHost: Bool, protocols: [String] = [], extraAuthorities: String? = nil
    ) throws {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.applicationProtocols = protocols
        if !verifiesHost { configuration.certificateVerification = .noHostnameVerification }
        if let pem {
            configuration.trustRoots = .certificates(try NIOSSLCertificate.fromPEMBytes(pem))
        } else if let extraAuthorities, let content = try? StoreContent(.init(path: extraAuthorities)) {
            configuration.additionalTrustRoots = [.certificates(content.certificates)]
        }
        context = try NIOSSLContext(configuration: configuration)
    }

    /// Before the handlers that the channel has already; called on its event loop. What goes wrong they hear as `TLSFailure`.
    package func encrypt(_ channel: any Channel, host: String) throws {
        let encryption = try NIOSSLClientHandler(
            context: context, serverHostname: SelfSigned.isAddress(host) ? nil : host)
        try channel.pipeline.syncOperations.addHandlers(
            [encryption, FailureTranslator(encryption, host)], position: .first)
    }
}
