import NIOCore
import NIOSSL
import SynodClient

extension ClientEncryption {
    /// TLS 1.2 or later. A server's certificate must have the name or the address by which the client calls it.
    ///
    /// All files are in PEM, and are read now. Throws `ClientError` with the code `invalid`.
    /// - Parameters:
    ///   - authority: the certificates that sign those of the servers; nil for the system's.
    ///   - certificate: the client's own, where servers ask for one.
    ///   - key: the key of that certificate.
    public static func tls(authority: String? = nil, certificate: String? = nil, key: String? = nil) throws
        -> ClientEncryption
    {
        func read<Value>(_ path: String, _ body: (String) throws -> Value) throws -> Value {
            do { return try body(path) } catch {
                throw ClientError(.invalid, "\(path) cannot be read as PEM; check the path and the file")
            }
        }
        var configuration = TLSConfiguration.makeClientConfiguration()
        if let authority {
            configuration.trustRoots = .certificates(try read(authority, NIOSSLCertificate.fromPEMFile))
        }
        guard (certificate == nil) == (key == nil) else {
            throw ClientError(.invalid, "a client certificate and its key must be set together")
        }
        if let certificate, let key {
            configuration.certificateChain = try read(certificate, NIOSSLCertificate.fromPEMFile).map {
                .certificate($0)
            }
            configuration.privateKey = .privateKey(
                try read(key) { try NIOSSLPrivateKey(file: $0, format: .pem) })
        }
        return try tls(configuration)
    }

    /// TLS as a configuration of SwiftNIO's has it.
    public static func tls(_ configuration: TLSConfiguration) throws -> ClientEncryption {
        var configuration = configuration
        configuration.applicationProtocols = ["h2"]
        configuration.minimumTLSVersion = configuration.minimumTLSVersion == .tlsv13 ? .tlsv13 : .tlsv12
        let context: NIOSSLContext
        do { context = try NIOSSLContext(configuration: configuration) } catch {
            throw ClientError(.invalid, "the certificates and the key cannot be used: \(error)")
        }
        return ClientEncryption { channel, host in
            // An address is no name to ask for; SwiftNIO then holds the certificate against the address of the socket.
            let isAddress = (try? SocketAddress(ipAddress: host, port: 0)) != nil
            try channel.pipeline.syncOperations.addHandler(
                NIOSSLClientHandler(context: context, serverHostname: isAddress ? nil : host))
        }
    }
}
