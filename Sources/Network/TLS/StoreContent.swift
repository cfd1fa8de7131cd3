import FileAccess
import Glibc
import NIOSSL

/// What a file of certificates holds.
struct StoreContent {
    private(set) var certificates: [NIOSSLCertificate] = []
    /// That of the first certificate, where there is one.
    private(set) var key: NIOSSLPrivateKey?
    /// What the file trusts as a trust store. In PEM that is every certificate, as in ZooKeeper and in Go.
    private var trusted: [NIOSSLCertificate] = []

    init(_ store: TLSSettings.Store) throws(TLSFailure) {
        if let files: [String] = CADirectory.files(in: store.path) {
            for file: String in files {
                let content = try StoreContent(TLSSettings.Store(path: file))
                certificates += content.certificates
                trusted += content.trusted
            }
            if files.isEmpty {
                throw TLSFailure(description: "\(store.path): the directory contains no file")
            }
            return
        }
        let bytes = try Self.bytes(of: store.path)
        func fail(_ reason: String) -> TLSFailure { TLSFailure(description: "\(store.path): \(reason)") }
        if bytes.starts(with: [0xce, 0xce, 0xce, 0xce]) {
            throw fail(
                """
                JCEKS stores are not supported. Convert the file with: keytool -importkeystore \
                -srckeystore \(store.path) -destkeystore \(store.path).p12 -deststoretype PKCS12
                """
            )
        }
        if Self.isPEM(bytes) {
            guard let certificates = try? NIOSSLCertificate.fromPEMBytes(bytes), !certificates.isEmpty else {
                throw fail("the file contains no readable certificate")
            }
            (self.certificates, trusted) = (certificates, certificates)
            guard Self.hasKey(bytes) else { return }
            key = try? NIOSSLPrivateKey(bytes: bytes, format: .pem) { $0(store.password.utf8) }
            if key == nil { throw fail("the private key cannot be read, or the password is wrong") }
        } else {
            let content: (certificates: [[UInt8]], trusted: [[UInt8]], key: [UInt8]?)
            do { content = try Self.decode(bytes, password: store.password) } catch {
                throw fail(error.description)
            }
            do {
                certificates = try content.certificates.map { try NIOSSLCertificate(bytes: $0, format: .der) }
                trusted = try content.trusted.map { try NIOSSLCertificate(bytes: $0, format: .der) }
                key = try content.key.map { try NIOSSLPrivateKey(bytes: $0, format: .der) }
            } catch { throw fail("the contents of the file cannot be parsed") }
            if certificates.isEmpty { throw fail("the file contains no certificate") }
        }
    }

    /// The CA certificates of a trust store. The chain of a key entry is not among them, because one file often serves
    /// as both stores, and the CA of the server's certificate need not be one for its clients.
    static func authorities(in store: TLSSettings.Store) throws(TLSFailure) -> [NIOSSLCertificate] {
        let trusted: [NIOSSLCertificate] = try StoreContent(store).trusted
        guard !trusted.isEmpty else {
            throw TLSFailure(
                description:
                    "\(store.path): the trust store has no trusted certificate, only a key with its chain; "
                    + "add the CA certificate with keytool -importcert")
        }
        return trusted
    }

    /// That of a file with nothing but a key, in PEM.
    static func key(_ store: TLSSettings.Store) throws(TLSFailure) -> NIOSSLPrivateKey {
        let bytes = try Self.bytes(of: store.path)
        guard
            let key = try? NIOSSLPrivateKey(
                bytes: bytes, format: .pem, passphraseCallback: { $0(store.password.utf8) })
        else {
            throw TLSFailure(
                description:
                    "\(store.path): the file contains no readable private key, or the password is wrong"
            )
        }
        return key
    }

    private static func decode(_ bytes: [UInt8], password: String) throws(TLSFailure) -> (
        [[UInt8]], [[UInt8]], [UInt8]?
    ) {
        if bytes.starts(with: JavaKeyStore.magic) {
            let store = try JavaKeyStore(bytes, password: password)
            return (store.certificates, store.trusted, store.key)
        }
        let store = try PKCS12Store(bytes, password: password)
        return (store.certificates, store.trusted, store.key)
    }

    private static func isPEM(_ bytes: [UInt8]) -> Bool {
        String(decoding: bytes, as: UTF8.self).contains("-----BEGIN ")
    }

    /// `BEGIN PRIVATE KEY`, and the same with `RSA`, `EC` or `ENCRYPTED` before it.
    private static func hasKey(_ bytes: [UInt8]) -> Bool {
        String(decoding: bytes, as: UTF8.self).contains("PRIVATE KEY-----")
    }

    static func bytes(of path: String) throws(TLSFailure) -> [UInt8] {
        do { return try LocalFile.read(path) } catch {
            throw TLSFailure(description: "cannot read \(path): \(error.reason)")
        }
    }
}
