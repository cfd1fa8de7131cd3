import FileAccess
import Glibc
import Hosting
import NIOCore
import NIOSSL

extension HostEncryption {
    /// TLS 1.3 or 1.2, with a certificate on both sides: processes prove to each other that they belong together.
    ///
    /// The files are in PEM: the process's certificate and those between it and the authority, its key, and the certificate of
    /// the authority, which has signed those of all processes and of nobody else. The names in a certificate do not count: a process
    /// may come from any address. They are read again for new connections, so that certificates are renewed without a restart.
    public static func mutual(certificate: String, key: String, authority: String) -> HostEncryption {
        HostEncryption { notice in
            try CertifiedLinks(certificate: certificate, key: key, authority: authority, notice: notice)
        }
    }
}

/// Encrypts a host's connections as its files have it at the moment.
///
/// Lives on the host's event loop, which it keeps for a fraction of a millisecond where the files have changed.
final class CertifiedLinks: LinkEncryption {
    private struct Files: Equatable {
        let certificate: [UInt8]
        let key: [UInt8]
        let authority: [UInt8]

        init(_ paths: Paths) throws(FileFailure) {
            certificate = try LocalFile.read(paths.certificate)
            key = try LocalFile.read(paths.key)
            authority = try LocalFile.read(paths.authority)
        }
    }

    private struct Paths {
        let certificate: String
        let key: String
        let authority: String
    }

    private let paths: Paths
    private let notice: @Sendable (String) -> Void
    private var files: Files
    private var context: NIOSSLContext

    /// Throws `HostError.unusableFile`. `notice` is told of files that cannot be used later on.
    init(
        certificate: String, key: String, authority: String, notice: @escaping @Sendable (String) -> Void
    ) throws {
        paths = Paths(certificate: certificate, key: key, authority: authority)
        self.notice = notice
        do { files = try Files(paths) } catch { throw HostError.unusableFile(error.callAndReason) }
        context = try Self.context(files, paths)
    }

    /// Where new files cannot be used, such as a certificate whose key is still to be written, those of before stay in use.
    private var current: NIOSSLContext {
        do {
            let files = try Files(paths)
            if files != self.files {
                self.files = files
                context = try Self.context(files, paths)
            }
        } catch { notice("cannot reload the TLS files, so the previous ones remain in use: \(error)") }
        return context
    }

    private static func context(_ files: Files, _ paths: Paths) throws -> NIOSSLContext {
        func use<Value>(_ path: String, _ body: () throws -> Value) throws -> Value {
            do { return try body() } catch {
                throw HostError.unusableFile(
                    "cannot use \(path) for TLS: \(reason(of: error))")
            }
        }
        let chain = try use(paths.certificate) { try NIOSSLCertificate.fromPEMBytes(files.certificate) }
        let key = try use(paths.key) { try NIOSSLPrivateKey(bytes: files.key, format: .pem) }
        let authority = try use(paths.authority) { try NIOSSLCertificate.fromPEMBytes(files.authority) }
        var configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: chain.map { .certificate($0) }, privateKey: .privateKey(key))
        configuration.trustRoots = .certificates(authority)
        configuration.certificateVerification = .noHostnameVerification
        configuration.minimumTLSVersion = .tlsv12
        configuration.shutdownTimeout = .seconds(1)
        return try use(paths.key) { try NIOSSLContext(configuration: configuration) }
    }

    // MARK: Connections

    /// Before the handlers that the channel has already.
    func encryptDialled(_ channel: any Channel) throws {
        let encryption = try NIOSSLClientHandler(context: current, serverHostname: nil)
        try channel.pipeline.syncOperations.addHandler(encryption, position: .first)
    }

    func encryptAccepted(_ channel: any Channel, after handler: any ChannelHandler) throws {
        try channel.pipeline.syncOperations.addHandler(
            NIOSSLServerHandler(context: current), position: .after(handler))
    }

    // MARK: Reasons

    func isFarewell(_ error: any Error) -> Bool {
        if case NIOSSLError.uncleanShutdown = error { true } else { false }
    }

    func refusal(in error: any Error, of channel: any Channel) -> String? {
        let cause: any Error
        if case NIOSSLError.handshakeFailed(let inner) = error { cause = inner } else { cause = error }
        guard case BoringSSLError.sslError(let causes) = cause, causes != [.eofDuringHandshake] else {
            return nil
        }
        let reason = Self.reason(of: cause)
        if reason == "wrong version number" { return "the peer does not use TLS" }
        // What the other says, such as "sslv3 alert certificate expired".
        if let alert = reason.firstRange(of: "alert ") {
            return "the peer rejected this process's certificate: \(reason[alert.upperBound...])"
        }
        guard reason.hasSuffix("certificate verify failed") else { return "TLS error: \(reason)" }
        let certificate = try? channel.pipeline.syncOperations.handler(type: NIOSSLHandler.self)
            .peerCertificate
        let hasExpired = certificate.map { $0.notValidAfter < time(nil) } ?? false
        return hasExpired
            ? "the peer's certificate has expired" : "the peer's certificate is not signed by a trusted CA"
    }

    /// Of `error:100000c0:SSL routines:OPENSSL_internal:PEER_DID_NOT_RETURN_A_CERTIFICATE at FILE:LINE` what people want to know.
    private static func reason(of error: any Error) -> String {
        guard case BoringSSLError.sslError(let causes) = error else { return "\(error)" }
        return causes.map { cause in
            let head = cause.description.split(separator: " at ").first ?? ""
            return (head.split(separator: ":").last ?? "").lowercased().replacing("_", with: " ")
        }.joined(separator: ", ")
    }
}
