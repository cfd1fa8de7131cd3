import CommandSupport
import Endpoints
import ServerConfiguration
import TLS
import TextForms
import ZooKeeperDialect

extension ZooKeeperFrontend {
    var administrators: (any AdministratorCheck)? { server.isSecured ? ZooKeeperAdministrators(server) : nil }
    var accounts: (any AccountProvider)? { ZooKeeperAccounts(server) }

    /// Whether every client must prove an identity. The scheme `digest` proves none: it accepts any password.
    var requiresCredentials: Bool {
        let schemes = server.authentication.requiredSchemes
        return !schemes.isEmpty && !schemes.contains("digest")
            || addresses.isEmpty && encryption?.clientCertificates == .need
    }

    mutating func use(_ authorizer: ClusterAuthorizer) { server.authorizer = authorizer }

    /// Encryption, and how ZooKeeper's clients prove who they are.
    mutating func takeSecurity(_ values: FlagValues, _ context: inout FrontendContext) throws(UsageError) {
        secureAddresses = try values.socketAddresses("listen-zookeeper-secure")
        unifiesPorts = values.isTrue("zookeeper-port-unification") && !addresses.isEmpty
        if !secureAddresses.isEmpty || unifiesPorts {
            encryption = try Self.encryption(values, &context.notices)
        } else if !addresses.isEmpty {
            try Self.refuseUnusedStores(values)
        }
        var authentication = AuthenticationSettings()
        guard let algorithm = DigestAlgorithm(values["zookeeper-digest-algorithm"]) else {
            throw UsageError(
                message:
                    "--zookeeper-digest-algorithm (DigestAuthenticationProvider.digestAlg) must be one of "
                    + DigestAlgorithm.names.joined(separator: ", "))
        }
        authentication.digestAlgorithm = algorithm
        server.superDigest = try Self.superDigest(values, algorithm)
        authentication.takesCertificates =
            encryption.map { $0.clientCertificates != .none } ?? false
        authentication.certificateSuperUser = values.nonemptyText("zookeeper-x509-super-user")
        try takeLogins(values, &authentication, &context)
        let superUsers: [String] = values.list("zookeeper-super-user")
        (authentication.superUser, authentication.moreSuperUsers) = (
            superUsers.first, Array(superUsers.dropFirst())
        )
        for user in superUsers where authentication.kerberos == nil && authentication.passwords[user] == nil {
            context.notices.append("--zookeeper-super-user=\(user): the login file has no such user")
        }
        authentication.requiredSchemes = values.list("zookeeper-required-schemes")
        let known = authentication.schemes.filter { $0 != "ip" }
        if let scheme = authentication.requiredSchemes.first(where: { !known.contains($0) }) {
            throw UsageError(
                message:
                    "--zookeeper-required-schemes: \(scheme) is unknown or not configured; the available schemes are "
                    + known.joined(separator: ", ")
                    + (scheme == "sasl" ? ". SASL " + JVMFlags.missingLoginFile : ""))
        }
        server.authentication = authentication
    }

    private mutating func takeLogins(
        _ values: FlagValues, _ authentication: inout AuthenticationSettings, _ context: inout FrontendContext
    ) throws(UsageError) {
        var kerberos: KerberosLogin?
        if let path: String = values.nonemptyText("zookeeper-login-file") {
            let properties: [String: String] = Dictionary(JVMFlags.all(in: ProcessInput.environment)) { $1 }
            let file = try LoginFile(text: try context.read(path), path: path, properties: properties)
            let name: String = values["zookeeper-login-section"]
            logins = file
            if file.sections[name] == nil, !values.isGiven("zookeeper-login-section"),
                file.sections.keys.contains(where: { $0.hasSuffix("Learner") })
            {
                context.notices.append("\(path) has no section \(name), so clients cannot use SASL")
            } else {
                (authentication.passwords, kerberos) = try file.section(name).serverCredentials()
            }
        } else if values.isGiven("zookeeper-login-section") {
            context.notices.append("--zookeeper-login-section has no effect without --zookeeper-login-file")
        }
        guard let kerberos else {
            if ["rules", "remove-host", "remove-realm"].contains(where: {
                values.isGiven("zookeeper-kerberos-" + $0)
            }) {
                context.notices.append(
                    "the settings for Kerberos principals have no effect without a JAAS file that has a Krb5LoginModule for the server"
                )
            }
            return
        }
        do {
            let mapping = try PrincipalMapping(
                rules: values["zookeeper-kerberos-rules"], defaultRealm: kerberos.defaultRealm,
                removesHost: values.isTrue("zookeeper-kerberos-remove-host"),
                removesRealm: values.isTrue("zookeeper-kerberos-remove-realm"))
            authentication.kerberos = (kerberos, mapping)
        } catch { throw UsageError(message: "\(error)") }
    }

    /// Returns the superuser's digest, or throws if no password could match it. The message leaves out the
    /// value, which is often the password itself.
    private static func superDigest(_ values: FlagValues, _ algorithm: DigestAlgorithm) throws(UsageError)
        -> [UInt8]?
    {
        let flag = "zookeeper-super-digest"
        guard let digest = values.nonemptyText(flag).map({ Array(Secrets.token($0).utf8) }) else {
            return nil
        }
        let parts = digest.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        // A login is compared with the encoded form, so only the canonical encoding can match.
        guard parts.count == 2, !parts[0].isEmpty,
            let hash = try? Base64.decode(String(decoding: parts[1], as: UTF8.self)),
            hash.count == algorithm.hash([]).count, Base64.encode(hash).elementsEqual(parts[1])
        else {
            let source =
                values.translated.contains(flag) ? "DigestAuthenticationProvider.superDigest" : "--\(flag)"
            throw UsageError(
                message: "\(source) is not a digest: expected NAME:HASH, where HASH is the output of "
                    + "printf %s 'NAME:PASSWORD' | openssl \(algorithm.name) -binary | base64")
        }
        return digest
    }

    /// Refuses a key store or trust store when no port has TLS.
    private static func refuseUnusedStores(_ values: FlagValues) throws(UsageError) {
        for (flag, key) in [
            ("zookeeper-key-store", "ssl.keyStore.location"),
            ("zookeeper-trust-store", "ssl.trustStore.location"),
        ] where !values[flag].isEmpty {
            guard values.translated.contains(flag) else {
                throw UsageError(
                    message: "--\(flag) is not enforced, because no ZooKeeper port has TLS; set "
                        + "--listen-zookeeper-secure or --zookeeper-port-unification, or remove the flag")
            }
            throw UsageError(
                message: "\(key) is not enforced, because no ZooKeeper port has TLS; set secureClientPort or "
                    + "client.portUnification, or remove the key")
        }
    }

    private static func encryption(
        _ values: FlagValues, _ notices: inout [String]
    ) throws(UsageError) -> TLSSettings {
        func store(_ flag: String) -> TLSSettings.Store? {
            values.nonemptyText(flag).map {
                TLSSettings.Store(path: $0, password: values["\(flag)-password"])
            }
        }
        guard let identity = store("zookeeper-key-store") else {
            throw UsageError(message: "--zookeeper-key-store must name the server's certificate and key")
        }
        var settings = TLSSettings(identity: identity, authorities: store("zookeeper-trust-store"))
        guard let clients = TLSSettings.ClientCertificates(rawValue: values["zookeeper-client-auth"]) else {
            let known = TLSSettings.ClientCertificates.allCases.map(\.rawValue).joined(separator: ", ")
            throw UsageError(
                message:
                    "--zookeeper-client-auth=\(values["zookeeper-client-auth"]): expected one of \(known)")
        }
        settings.clientCertificates = clients
        if settings.clientCertificates != .none, settings.authorities == nil {
            throw UsageError(
                message: "--zookeeper-trust-store must name the CA certificates for clients, unless "
                    + "--zookeeper-client-auth=none")
        }
        try settings.restrict(
            versions: ("--zookeeper-tls-versions", values.list("zookeeper-tls-versions")),
            suites: ("--zookeeper-cipher-suites", values.list("zookeeper-cipher-suites")), &notices)
        return settings
    }
}
