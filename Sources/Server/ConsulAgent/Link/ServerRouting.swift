import CommandSupport
import ConsulDialect
import TLS

/// Turns the address of a server into the routes that a client agent's security settings allow.
struct ServerRouting: Sendable {
    private var serverPort: Int?
    private var offers: [(protection: ServerPortHandshake.Protection, tls: TLSDialler?)] = []
    /// For the HTTPS port of a server that was named without a scheme.
    private var fallbackTLS: TLSDialler?
    /// For an `https://` URL, whose host the certificate must name.
    private var urlTLS: TLSDialler
    /// The first setting that forbids plain HTTP.
    private var protectingSetting: String?
    private var requiresCertificates: Bool = false
    /// Shows the `encrypt` key on a connection that uses certificates.
    private(set) var keyHeaders: [(name: String, value: String)] = []

    /// For `synod agent`, which reaches the servers on their HTTP or HTTPS ports.
    init(caFile: String?) throws(UsageError) {
        urlTLS = try Self.dialer(
            TLSSettings(identity: .anonymous, authorities: caFile.map { .init(path: $0) }))
    }

    /// For an agent that runs from Consul's configuration.
    init(_ security: AgentSecurity, serverPort: Int) throws(UsageError) {
        self.serverPort = serverPort
        let tls: AgentSecurity.TLSOptions = security.internalRPC
        let setting: String? =
            security.outgoingTLSSetting ?? (security.usesAutoEncrypt ? "auto_encrypt.tls" : nil)
        if let setting, tls.caFile == nil {
            throw UsageError(message: "\(setting): ca_file is required to verify the servers' certificates")
        }
        var settings: TLSSettings = try security.tlsSettings(tls)
        settings.clientLimits.hostNames = security.serverName.map { [$0] } ?? []
        urlTLS = try Self.dialer(settings)
        if tls.caFile != nil {
            // As in Consul, only verify_server_hostname makes the name in the certificate matter.
            settings.verifiesHostName = security.serverName != nil
            fallbackTLS = try Self.dialer(settings)
            offers =
                (tls.certFile == nil ? [] : [(.certificate, fallbackTLS)]) + [
                    (.serverCertificate, fallbackTLS)
                ]
        }
        requiresCertificates = setting != nil
        protectingSetting = setting ?? (security.gossipKey == nil ? nil : "encrypt")
        keyHeaders = security.keyProof.map { [(RemoteAgent.keyHeader, $0)] } ?? []
        guard !requiresCertificates else { return }
        let keyTLS: TLSDialler? = try security.sharedKeySettings.map {
            (settings: TLSSettings) throws(UsageError) in try Self.dialer(settings)
        }
        offers.append((keyTLS == nil ? .plain : .key, keyTLS))
        if keyTLS != nil, !security.requiresKeyOutgoing { offers.append((.plain, nil)) }
    }

    private static func dialer(_ settings: TLSSettings) throws(UsageError) -> TLSDialler {
        do { return try TLSDialler(settings) { writeAll("synod agent: \($0)\n", to: 2) } } catch {
            throw UsageError(message: "\(error)")
        }
    }

    /// For an entry of `--join` or `retry_join`, or the argument of `consul join`.
    func routes(to text: String) throws(UsageError) -> [ServerRoute] {
        guard let serverPort, !text.contains("://") else { return [try apiRoute(to: text)] }
        // A port here is a gossip port.
        let host: String = AgentConfiguration.host(ofJoinEntry: text)
        guard !host.isEmpty, !host.contains(where: { $0.isWhitespace || $0 == "/" }) else {
            throw UsageError(message: "expected the address or DNS name of a server, found \"\(text)\"")
        }
        return routes(host: host, port: serverPort)
    }

    /// For an address that a server has named.
    func routes(toServerPort address: String) -> [ServerRoute]? {
        guard serverPort != nil, let url: ServerURL = try? ServerURL("http://" + address), !url.host.isEmpty
        else { return nil }
        return routes(host: url.host, port: Int(url.port))
    }

    /// Servers that `synod serve` starts take client agents only on their HTTP ports.
    private func routes(host: String, port: Int) -> [ServerRoute] {
        let main = ServerRoute(host: host, port: port, kind: .serverPort(offers))
        if protectingSetting == nil { return [main, ServerRoute(host: host, port: 8500, kind: .api(nil))] }
        return requiresCertificates
            ? [main, ServerRoute(host: host, port: 8501, kind: .api(fallbackTLS))] : [main]
    }

    private func apiRoute(to text: String) throws(UsageError) -> ServerRoute {
        var address: String = text.contains("://") ? text : "http://\(text)"
        let host: Substring = address.drop { $0 != "/" }.dropFirst(2)
        if !host.contains(":") || host.hasSuffix("]") { address += requiresCertificates ? ":8501" : ":8500" }
        let url = try ServerURL(address)
        guard url.socketPath == nil else {
            throw UsageError(message: "expected an http:// or https:// URL, found \(text)")
        }
        if let protectingSetting, !url.isEncrypted {
            throw UsageError(
                message:
                    "\(protectingSetting): \(url.text) is not encrypted; name the server as HOST or https://HOST:PORT"
            )
        }
        return ServerRoute(host: url.host, port: Int(url.port), kind: .api(url.isEncrypted ? urlTLS : nil))
    }
}
