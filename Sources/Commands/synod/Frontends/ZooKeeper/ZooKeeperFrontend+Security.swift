import Endpoints
import TLS
import ZooKeeperDialect

extension ZooKeeperFrontend {
    var administrators: (any AdministratorCheck)? { server.isSecured ? ZooKeeperAdministrators(server) : nil }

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
        }
        var authentication = AuthenticationSettings()
        authentication.takesCertificates =
            encryption.map { $0.clientCertificates != .none } ?? false
        authentication.certificateSuperUser = Self.given("zookeeper-x509-super-user", in: values)
        authentication.superUser = Self.given("zookeeper-super-user", in: values)
        if let path = Self.given("zookeeper-login-file", in: values) {
            authentication.passwords = try LoginFile(text: try context.read(path), path: path).passwords
        }
        if let user = authentication.superUser, authentication.passwords[user] == nil {
            context.notices.append("--zookeeper-super-user=\(user): the login file has no such user")
        }
        authentication.requiredSchemes = values.list("zookeeper-required-schemes")
        let known = authentication.schemes.filter { $0 != "ip" }
        if let scheme = authentication.requiredSchemes.first(where: { !known.contains($0) }) {
            throw UsageError(
                message: "--zookeeper-required-schemes: nobody can be known by \(scheme) here, but by "
                    + known.joined(separator: ", "))
        }
        server.authentication = authentication
    }

    private static func given(_ flag: String, in values: FlagValues) -> String? {
        values[flag].isEmpty ? nil : values[flag]
    }

    private static func encryption(
        _ values: FlagValues, _ notices: inout [String]
    ) throws(UsageError) -> TLSSettings {
        func store(_ flag: String) -> TLSSettings.Store? {
            given(flag, in: values).map { TLSSettings.Store(path: $0, password: values["\(flag)-password"]) }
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
                message: "--zookeeper-trust-store must name who signs the clients' certificates, unless "
                    + "--zookeeper-client-auth=none")
        }
        var versions: [TLSSettings.Version] = []
        for name in values.list("zookeeper-tls-versions") {
            guard let version = TLSSettings.Version(rawValue: name) else {
                let known = TLSSettings.Version.allCases.map(\.rawValue).joined(separator: ", ")
                throw UsageError(message: "--zookeeper-tls-versions: \(name) is none of \(known)")
            }
            versions.append(version)
        }
        if let least = versions.min(), let most = versions.max() { settings.versions = least...most }
        try takeCipherSuites(values, &settings, &notices)
        return settings
    }

    /// Java has more suites than are offered here, and lists of them are made for Java.
    private static func takeCipherSuites(
        _ values: FlagValues, _ settings: inout TLSSettings, _ notices: inout [String]
    ) throws(UsageError) {
        let names = values.list("zookeeper-cipher-suites")
        guard !names.isEmpty else { return }
        let latest = names.filter(CipherSuites.ofLatestVersion.contains)
        let earlier = names.filter(CipherSuites.selectable.contains)
        let unknown = names.filter { !latest.contains($0) && !earlier.contains($0) }
        if !unknown.isEmpty {
            notices.append(
                "--zookeeper-cipher-suites: not offered here: \(unknown.joined(separator: ", "))")
        }
        // Who names none of a version's suites does not want to speak it.
        let least = earlier.isEmpty ? max(settings.versions.lowerBound, .tls13) : settings.versions.lowerBound
        let most = latest.isEmpty ? min(settings.versions.upperBound, .tls12) : settings.versions.upperBound
        guard least <= most, latest.count + earlier.count > 0 else {
            throw UsageError(
                message:
                    "--zookeeper-cipher-suites: none of them is for a version in --zookeeper-tls-versions")
        }
        settings.versions = least...most
        settings.cipherSuites = earlier.isEmpty ? nil : earlier
    }
}
