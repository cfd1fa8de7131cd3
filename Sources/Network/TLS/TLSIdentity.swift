import NIOSSL
import Synchronization

/// As whom a process shows itself and whom it trusts, as its files have it at the moment.
///
/// The files are looked at for each new connection and read anew when they have changed, so that certificates are renewed
/// without a restart; what is encrypted already goes on with what it began with. New files that cannot be used, such as a
/// certificate whose key is still to be written, are told of, and the last that could be used stay in use meanwhile.
/// Reading them keeps an event loop for a millisecond or a few, each time that they change.
final class TLSIdentity: Sendable {
    private struct State {
        var context: NIOSSLContext
        var expiries: [CertificateExpiry]
        var judge: ClientJudge
        var stamps: [FileStamp?]
    }

    /// Of a connection.
    enum Side { case listening, dialling }

    private let settings: TLSSettings
    private let side: Side
    private let notice: @Sendable (String) -> Void
    private let own: Own
    private let state: Mutex<State>

    /// The certificate that the server has made itself, where it has.
    private struct Own: Sendable {
        let certificate: SelfSigned?
        private(set) var derived: SharedKeyIdentity?
        private(set) var secondaryAuthorities: [NIOSSLCertificate] = []

        init(_ settings: TLSSettings) throws(TLSFailure) {
            if case .sharedKey(let secret) = settings.identity {
                derived = try SharedKeyIdentity(secret: secret)
                for key: [UInt8] in settings.secondaryKeys {
                    secondaryAuthorities.append(try SharedKeyIdentity(secret: key).authority)
                }
            }
            guard case .made(let names, let years) = settings.identity else {
                certificate = nil
                return
            }
            if let kept = settings.madeIdentityFolder.flatMap(SelfSigned.init(keptIn:)) {
                certificate = kept
            } else {
                certificate = try SelfSigned(
                    names: names, years: years, keepingIn: settings.madeIdentityFolder)
            }
        }
    }

    /// Throws `TLSFailure`. `notice` is told of files that cannot be used later on.
    init(
        _ settings: TLSSettings, on side: Side, notice: @escaping @Sendable (String) -> Void
    ) throws(TLSFailure) {
        self.settings = settings
        self.side = side
        self.notice = notice
        // Looked at first: what is changed meanwhile is read anew.
        let stamps = Self.settled(Self.stamps(settings))
        if let conflict: String = try Self.conflict(settings) { throw TLSFailure(description: conflict) }
        own = try Own(settings)
        let (context, expiries) = try Self.context(settings, side, own)
        state = Mutex(
            State(
                context: context, expiries: expiries, judge: ClientJudge(settings.clientLimits),
                stamps: stamps))
        CertificateExpiry.register(self)
    }

    /// Of the certificates that a new connection would use.
    var expiries: [CertificateExpiry] {
        _ = current
        return state.withLock { $0.expiries }
    }

    /// What a new connection begins with, and what its client's certificate is held against.
    var current: (context: NIOSSLContext, judge: ClientJudge) {
        let (context, judge, failure) = state.withLock { state -> (NIOSSLContext, ClientJudge, TLSFailure?) in
            let stamps = Self.stamps(settings)
            guard stamps != state.stamps else { return (state.context, state.judge, nil) }
            state.stamps = Self.settled(stamps)
            do throws(TLSFailure) {
                let conflict: String? = try Self.conflict(settings)
                // A conflict holds at once, but ends only when the new files are in use.
                state.judge.refusal = conflict ?? state.judge.refusal
                (state.context, state.expiries) = try Self.context(settings, side, own)
                state.judge.refusal = conflict
                return (state.context, state.judge, nil)
            } catch { return (state.context, state.judge, error) }
        }
        if let failure { notice("\(failure); new connections keep using the previous certificates") }
        return (context, judge)
    }

    private static func conflict(_ settings: TLSSettings) throws(TLSFailure) -> String? {
        guard let trusted: TLSSettings.Store = settings.authorities else { return nil }
        return try settings.clientLimits.forbiddenAuthorities?.conflict(with: trusted)
    }

    private static func stamps(_ settings: TLSSettings) -> [FileStamp?] {
        settings.files.map { FileStamp($0) }
    }

    /// Without those that have just changed: they are read once more with the next connection.
    private static func settled(_ stamps: [FileStamp?]) -> [FileStamp?] {
        stamps.map { $0?.isFresh == true ? nil : $0 }
    }

    private static func identity(
        _ settings: TLSSettings, _ own: Own
    ) throws(TLSFailure) -> (certificates: [NIOSSLCertificate], key: NIOSSLPrivateKey?) {
        switch settings.identity {
        case .anonymous: return ([], nil)
        case .sharedKey: return (own.derived.map { [$0.certificate] } ?? [], own.derived?.key)
        case .made:
            guard let made = own.certificate else { preconditionFailure("no certificate was made") }
            return ([made.certificate], made.key)
        case .stored(let store, let other):
            let content = try StoreContent(store)
            guard let key = try other.map(StoreContent.key) ?? content.key else {
                throw TLSFailure(
                    description: "\(store.path): the file contains no private key, and no key file was given")
            }
            return (content.certificates, key)
        }
    }

    private static func context(
        _ settings: TLSSettings, _ side: Side, _ own: Own
    ) throws(TLSFailure) -> (NIOSSLContext, [CertificateExpiry]) {
        let identity = try identity(settings, own)
        let file: String =
            if case .stored(let store, _) = settings.identity { store.path } else { "self-signed" }
        var expiries: [CertificateExpiry?] =
            own.derived == nil ? [CertificateExpiry(identity.certificates, file: file, kind: .identity)] : []
        let (certificates, key) = (
            identity.certificates.map { NIOSSLCertificateSource.certificate($0) },
            identity.key.map { NIOSSLPrivateKeySource.privateKey($0) }
        )
        var configuration: TLSConfiguration
        switch side {
        case .listening:
            guard let key else { throw TLSFailure(description: "a TLS listener needs a certificate") }
            // The system's CAs would admit anybody who can buy a certificate.
            guard settings.clientCertificates == .none || settings.authorities != nil || own.derived != nil
            else {
                throw TLSFailure(
                    description: "a TLS listener that asks for client certificates needs a CA file")
            }
            configuration = .makeServerConfiguration(certificateChain: certificates, privateKey: key)
            switch settings.clientCertificates {
            case .none: configuration.certificateVerification = .none
            case .want: configuration.certificateVerification = .optionalVerification
            case .need: configuration.certificateVerification = .noHostnameVerification
            }
            // By it clients that have several certificates choose one.
            configuration.sendCANameList = settings.clientCertificates != .none
        case .dialling:
            configuration = .makeClientConfiguration()
            (configuration.certificateChain, configuration.privateKey) = (certificates, key)
            if !settings.verifiesHostName { configuration.certificateVerification = .noHostnameVerification }
            // For a certificate that a server has made itself nobody vouches.
            if own.certificate != nil { configuration.certificateVerification = .none }
        }
        configuration.applicationProtocols = settings.protocols
        configuration.minimumTLSVersion = settings.versions.lowerBound.value
        configuration.maximumTLSVersion = settings.versions.upperBound.value
        // Many are silent when the other side takes its leave, and an end of this process would wait for them.
        configuration.shutdownTimeout = .seconds(1)
        let suites = settings.cipherSuites?.compactMap(CipherSuites.named) ?? []
        if !suites.isEmpty { configuration.cipherSuiteValues = suites }
        if let derived: SharedKeyIdentity = own.derived {
            configuration.trustRoots = .certificates([derived.authority] + own.secondaryAuthorities)
        } else if configuration.certificateVerification != .none, let authorities = settings.authorities {
            let roots: [NIOSSLCertificate] = try StoreContent.authorities(in: authorities)
            let extra: [NIOSSLCertificate]? = settings.extraAuthority.flatMap {
                try? NIOSSLCertificate.fromPEMBytes(Array($0.utf8))
            }
            configuration.trustRoots = .certificates(roots + (extra ?? []))
            expiries.append(CertificateExpiry(roots, file: authorities.path, kind: .ca))
        }
        do { return (try NIOSSLContext(configuration: configuration), expiries.compactMap { $0 }) } catch {
            throw TLSFailure(
                description:
                    "\(settings.files.last ?? ""): the private key does not match the certificate (\(error))"
            )
        }
    }
}

extension TLSSettings.Version {
    fileprivate var value: TLSVersion {
        switch self {
        case .tls10: .tlsv1
        case .tls11: .tlsv11
        case .tls12: .tlsv12
        case .tls13: .tlsv13
        }
    }
}
