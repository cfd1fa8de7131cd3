import CommandSupport
import TLS

extension ServerFlag.Section {
    static let admin = Self(title: "Admin API")
}

let adminFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-admin", section: .admin, kind: .text, standard: "",
        help: """
            Addresses to listen on for synod admin and other clients of the admin API, as IP:PORT separated by \
            commas. On the member's own machine, synod admin needs no port.
            """),
    ServerFlag(
        name: "admin-cert-file", section: .admin, kind: .text, standard: "",
        help: """
            Path to the TLS certificate (PEM) for --listen-admin. If set, clients of the admin API must use TLS. The \
            file is reloaded when it changes.
            """),
    ServerFlag(
        name: "admin-key-file", section: .admin, kind: .text, standard: "",
        help: "Path to the private key (PEM) for --admin-cert-file."),
    ServerFlag(
        name: "admin-ca-file", section: .admin, kind: .text, standard: "",
        help: """
            Path to the CA certificates (PEM) that verify clients of the admin API. If set, a client must present a \
            certificate, and every client with one is an administrator of the whole cluster. If a client port trusts the \
            same CA, --admin-cert-allowed-cn is required.
            """),
    ServerFlag(
        name: "admin-cert-allowed-cn", section: .admin, kind: .text, standard: "",
        help: "Common names (CN) of the certificates that the admin API accepts, separated by commas."),
]

/// The network listener of the admin API.
package struct AdminSettings: Sendable {
    /// What `synod admin settings` overrides.
    package var changeable: ChangeableSettings?
    package private(set) var addresses: [ServerURL] = []
    package var encryption: TLSSettings?

    package var requiresCertificates: Bool { encryption?.clientCertificates == .need }

    package init() {}

    package init(_ values: FlagValues) throws(UsageError) {
        addresses = try values.socketAddresses("listen-admin")
        if addresses.isEmpty, let flag: ServerFlag = adminFlags.first(where: { !values[$0.name].isEmpty }) {
            throw UsageError(message: "--\(flag.name) has no effect without an address in --listen-admin")
        }
        encryption = try Self.encryption(of: "admin", values)
    }

    /// Reads `--NAME-cert-file`, `--NAME-key-file`, `--NAME-ca-file` and `--NAME-cert-allowed-cn`.
    package static func encryption(of name: String, _ values: FlagValues) throws(UsageError) -> TLSSettings? {
        let caFile: String = values["\(name)-ca-file"]
        let commonNames: [String] = values.list("\(name)-cert-allowed-cn")
        guard commonNames.isEmpty || !caFile.isEmpty else {
            throw UsageError(message: "--\(name)-cert-allowed-cn needs --\(name)-ca-file")
        }
        guard let identity = try EncryptionFlags.identity("\(name)-cert-file", "\(name)-key-file", values)
        else {
            guard caFile.isEmpty else {
                throw UsageError(
                    message: "--\(name)-ca-file needs --\(name)-cert-file and --\(name)-key-file")
            }
            return nil
        }
        var settings = TLSSettings(
            identity: identity, authorities: caFile.isEmpty ? nil : .init(path: caFile))
        settings.clientCertificates = caFile.isEmpty ? .none : .need
        settings.clientLimits.commonNames = commonNames
        settings.protocols = ["http/1.1"]
        try EncryptionFlags.applyVersionsAndCipherSuites(values, to: &settings)
        return settings
    }
}
