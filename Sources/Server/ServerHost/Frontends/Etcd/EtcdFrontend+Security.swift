import CommandSupport
import Endpoints
import EtcdDialect
import ServerConfiguration
import TLS
import TextForms

extension EtcdFrontend {
    var administrators: (any AdministratorCheck)? { EtcdAdministrators(access) }
    var accounts: (any AccountProvider)? { EtcdAccounts() }

    mutating func use(_ authorizer: ClusterAuthorizer) { self.authorizer = authorizer }

    /// Encryption, and how clients show who they are.
    mutating func takeSecurity(_ values: FlagValues, _ context: inout FrontendContext) throws(UsageError) {
        encryption = try EncryptionFlags.clients.settings(
            values, for: clientURLs + metricsURLs, &context.notices,
            mayBePlaintext: { [metricsURLs] in $0.isOnThisMachineOnly || metricsURLs.contains($0) })
        encryption?.protocols = ["h2", "http/1.1"]
        if encryption?.clientCertificates == .need {
            access.takesCertificates = values.isTrue("client-cert-auth")
            access.requiresCertificates =
                clientURLs.contains(where: \.isEncrypted)
                && clientURLs.allSatisfy { $0.isEncrypted || $0.socketPath != nil }
        }
        access.tokens = try Self.tokens(values, read: context.read)
        access.passwordCost = try values.integer("bcrypt-cost", in: 4...31)
        access.origins = Set(values.list("cors"))
        access.hosts = Set(values.list("host-whitelist"))
    }

    private static func tokens(
        _ values: FlagValues, read: (String) throws(UsageError) -> String
    ) throws(UsageError) -> TokenSettings {
        let parts = values["auth-token"].split(separator: ",").map(trimmed)
        switch parts.first {
        case nil, "simple":
            return .own(seconds: try values.integer("auth-token-ttl", in: 1...1_000_000_000, unit: "seconds"))
        case "jwt": break
        default: throw UsageError(message: "--auth-token=\(values["auth-token"]): expected simple or jwt")
        }
        var options: [String: String] = [:]
        for part in parts.dropFirst() {
            let pair = part.split(separator: "=", maxSplits: 1).map(String.init)
            guard pair.count == 2, options[pair[0]] == nil,
                ["pub-key", "priv-key", "sign-method", "ttl"].contains(pair[0])
            else {
                throw UsageError(
                    message: "--auth-token: invalid or repeated option \(part); expected pub-key, priv-key, "
                        + "sign-method or ttl, each as NAME=VALUE")
            }
            options[pair[0]] = pair[1]
        }
        guard let method = options["sign-method"] else {
            throw UsageError(message: "--auth-token: sign-method must be given")
        }
        guard let ttl = GoDuration.nanoseconds(options["ttl"] ?? "5m"), ttl >= 1_000_000_000 else {
            throw UsageError(message: "--auth-token: ttl must be a duration of at least 1s")
        }
        func file(_ option: String) throws(UsageError) -> [UInt8]? {
            guard let path = options[option] else { return nil }
            return Array(try read(path).utf8)
        }
        let (publicKey, privateKey) = (try file("pub-key"), try file("priv-key"))
        do {
            let key = try WebTokenKey(method: method, publicKey: publicKey, privateKey: privateKey)
            return .webToken(key, seconds: ttl / 1_000_000_000)
        } catch { throw UsageError(message: "--auth-token: \(error)") }
    }
}
