import CommandSupport
import TLS

extension ServerFlag.Section {
    static let console = Self(title: "Web console")
}

let consoleFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-console", section: .console, kind: .text, standard: "127.0.0.1:2382",
        help: """
            Addresses of the web console, as IP:PORT separated by commas. An empty value disables it. Only synod serve \
            opens the default address, and only if no API is secured when it starts.
            """),
    ServerFlag(
        name: "console-read-only", section: .console, kind: .bool, standard: "false",
        help: "Refuse every change through the web console, even for an administrator."),
    ServerFlag(
        name: "console-hosts", section: .console, kind: .text, standard: "",
        help: """
            DNS names, separated by commas, under which the web console may be opened while no API is secured. IP \
            addresses and localhost always work. This protects against DNS rebinding.
            """),
    ServerFlag(
        name: "console-cert-file", section: .console, kind: .text, standard: "",
        help: "Path to the TLS certificate (PEM) for --listen-console. The file is reloaded when it changes."),
    ServerFlag(
        name: "console-key-file", section: .console, kind: .text, standard: "",
        help: "Path to the private key (PEM) for --console-cert-file."),
    ServerFlag(
        name: "console-ca-file", section: .console, kind: .text, standard: "",
        help: """
            Path to the CA certificates (PEM) that verify browsers. If set, a browser must present a certificate, and \
            every browser with one is an administrator of the whole cluster. If a client port trusts the same CA, \
            --console-cert-allowed-cn is required.
            """),
    ServerFlag(
        name: "console-cert-allowed-cn", section: .console, kind: .text, standard: "",
        help: "Common names (CN) of the certificates that the web console accepts, separated by commas."),
]

/// The settings of `consoleFlags`.
package struct ConsoleSettings: Sendable {
    package private(set) var addresses: [ServerURL] = []
    /// Whether the operator has not asked for the addresses, so that the server can run without them.
    package private(set) var isDefault: Bool = true
    package var encryption: TLSSettings?
    package private(set) var isReadOnly: Bool = false
    package private(set) var hostNames: [String] = []

    package var requiresCertificates: Bool { encryption?.clientCertificates == .need }

    package init() {}

    package init(_ values: FlagValues, personality: Personality) throws(UsageError) {
        encryption = try AdminSettings.encryption(of: "console", values)
        isDefault = !values.isGiven("listen-console") && encryption == nil
        if !isDefault || personality == .synod { addresses = try values.socketAddresses("listen-console") }
        guard encryption == nil || !addresses.isEmpty else {
            throw UsageError(
                message: "--console-cert-file has no effect without an address in --listen-console")
        }
        isReadOnly = values.isTrue("console-read-only")
        hostNames = values.list("console-hosts").map { $0.lowercased() }
        if let wrong: String = hostNames.first(where: { $0.contains { "/:* ".contains($0) } }) {
            throw UsageError(
                message:
                    "--console-hosts takes DNS names without a scheme, a port or a wildcard, found \"\(wrong)\""
            )
        }
    }
}
