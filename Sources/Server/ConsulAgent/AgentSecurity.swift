import CommandSupport
import ConsulCLI
import ConsulDialect
import TLS
import TextForms

/// The security settings of a Consul agent, validated and resolved in the same way for servers and client
/// agents.
package struct AgentSecurity {
    /// The TLS settings of one protocol, after `tls.PROTOCOL`, `tls.defaults` and the legacy keys are merged.
    struct TLSOptions {
        let caFile: String?
        let certFile: String?
        let keyFile: String?
        let verifiesIncoming: Bool
        let verifiesOutgoing: Bool
    }

    private static let maxSecondaryKeys: Int = 8
    static let defaultBodyBytes: Int = ConsulSettings().maxBodyBytes
    package static let bodyBytesRange: ClosedRange<Int> = 4096...(8 << 20)

    /// For the HTTPS listener.
    let https: TLSOptions
    /// For connections between agents.
    let internalRPC: TLSOptions
    /// The name that every server's certificate must have; nil without `verify_server_hostname`.
    package let serverName: String?
    /// The `encrypt` key.
    let gossipKey: [UInt8]?
    /// The keys that are accepted beside it during a rotation.
    let secondaryKeys: [[UInt8]]
    package let restrictions: HTTPRestrictions

    private let configuration: AgentConfiguration

    package init(_ configuration: AgentConfiguration, isServer: Bool) throws(UsageError) {
        try configuration.validateSecuritySettings(isServer: isServer)
        // The value would otherwise be quoted as a bad address, together with its cloud credentials.
        if (configuration.texts("retry_join") + configuration.texts("start_join")).contains(where: {
            $0.contains("=")
        }) {
            throw UsageError(
                message:
                    "retry_join: cloud auto-join (provider=…) is not supported; list the servers' addresses")
        }
        self.configuration = configuration
        let verifiesName = Self.isOn("verify_server_hostname", for: "internal_rpc", in: configuration)
        let datacenter = configuration.nonEmptyText("datacenter")?.lowercased() ?? "dc1"
        serverName = verifiesName ? "server.\(datacenter).\(configuration.domain)" : nil
        https = try Self.options(for: "https", alias: "verify_incoming_https", in: configuration)
        internalRPC = try Self.options(for: "internal_rpc", alias: "verify_incoming_rpc", in: configuration)
        gossipKey = try configuration.nonEmptyText("encrypt").map { (text: String) throws(UsageError) in
            try Self.key(text, of: "encrypt")
        }
        secondaryKeys = try configuration.texts("encrypt_secondary_keys").map {
            (text: String) throws(UsageError) in
            try Self.key(text, of: "each of encrypt_secondary_keys")
        }
        guard secondaryKeys.count <= (gossipKey == nil ? 0 : Self.maxSecondaryKeys) else {
            throw UsageError(
                message:
                    "encrypt_secondary_keys needs encrypt, and may have at most \(Self.maxSecondaryKeys) keys"
            )
        }
        restrictions = try Self.restrictions(in: configuration)
    }

    // MARK: The encrypt key

    private static func key(_ text: String, of setting: String) throws(UsageError) -> [UInt8] {
        guard let key: [UInt8] = try? Base64.decode(trimmed(text)), [16, 24, 32].contains(key.count) else {
            throw UsageError(
                message: "\(setting) must be 16, 24 or 32 bytes in base64; consul keygen makes such a key")
        }
        return key
    }

    var requiresKeyIncoming: Bool {
        gossipKey != nil && configuration.text("encrypt_verify_incoming") != "false"
    }

    /// HashiCorp's client agents cannot prove the key on the server port, so this refuses them.
    var requiresKeyForRPC: Bool { requiresKeyIncoming && configuration.text("encrypt_verify_rpc") != "false" }

    /// Data flows both ways on a connection, so an agent that accepts no plaintext does not dial in plaintext either.
    var requiresKeyOutgoing: Bool {
        requiresKeyIncoming || gossipKey != nil && configuration.text("encrypt_verify_outgoing") != "false"
    }

    /// A warning for as long as `encrypt` is being turned on.
    var keyNotice: String? {
        guard gossipKey != nil else { return nil }
        guard requiresKeyIncoming else {
            return
                "the encrypt key is not enforced; when all agents have it, remove encrypt_verify_incoming and encrypt_verify_outgoing"
        }
        return configuration.text("encrypt_verify_outgoing") == "false"
            ? "encrypt_verify_outgoing has no effect unless encrypt_verify_incoming is false too" : nil
    }

    // MARK: TLS

    /// The first setting that requires TLS between agents, for use in messages; nil if there is none.
    var outgoingTLSSetting: String? {
        serverName != nil ? "verify_server_hostname" : internalRPC.verifiesOutgoing ? "verify_outgoing" : nil
    }

    /// The setting that asks for client certificates on HTTPS in particular; nil if there is none. A general
    /// `verify_incoming` counts only if it does not also apply between servers.
    var httpsVerificationSetting: String? {
        guard https.verifiesIncoming else { return nil }
        return ["tls.https.verify_incoming", "verify_incoming_https"].first { configuration.isTrue($0) }
            ?? (internalRPC.verifiesIncoming ? nil : "verify_incoming")
    }

    var usesAutoEncrypt: Bool { configuration.isTrue("auto_encrypt.tls") }
    package var allowsAutoEncrypt: Bool { configuration.isTrue("auto_encrypt.allow_tls") }

    /// Shows that an agent knows the `encrypt` key, without revealing it.
    var keyProof: String? { gossipKey.map(Self.proof) }

    /// A client agent must show one of these, unless there are none.
    var acceptedKeyProofs: [String] {
        guard let keyProof, requiresKeyIncoming else { return [] }
        return [keyProof] + secondaryKeys.map(Self.proof)
    }

    private static func proof(of key: [UInt8]) -> String {
        SharedKeyIdentity.derive("agent proof", from: key).map {
            String(Int($0) | 0x100, radix: 16).dropFirst()
        }.joined()
    }

    /// Mutual TLS between the agents that know the `encrypt` key; nil without a key.
    var sharedKeySettings: TLSSettings? {
        guard let gossipKey else { return nil }
        var settings = TLSSettings(identity: .sharedKey(gossipKey), authorities: nil)
        settings.secondaryKeys = secondaryKeys
        settings.versions = .tls13 ... .tls13
        return settings
    }

    func tlsSettings(_ options: TLSOptions) throws(UsageError) -> TLSSettings {
        var settings = TLSSettings(
            identity: options.certFile.map {
                .stored(.init(path: $0), key: options.keyFile.map { .init(path: $0) })
            } ?? .anonymous,
            authorities: options.caFile.map { .init(path: $0) })
        settings.clientCertificates = options.verifiesIncoming ? .need : .none
        if requiresTLS13 { settings.versions = .tls13 ... .tls13 }
        settings.cipherSuites = try cipherSuites()
        return settings
    }

    /// The addresses of the HTTPS listener. Throws if its certificates are missing, or if a setting needs the listener.
    func httpsAddresses() throws(UsageError) -> [String] {
        let addresses: [String] = try listenAddresses("https", defaultPort: -1)
        guard !addresses.isEmpty else {
            guard let setting = httpsVerificationSetting else { return [] }
            throw UsageError(
                message: "\(setting) is not enforced without an HTTPS listener; set ports.https, cert_file, "
                    + "key_file and ca_file, or remove the setting")
        }
        guard https.certFile != nil || usesAutoEncrypt && !configuration.isServer else {
            throw UsageError(message: "ports.https needs cert_file and key_file")
        }
        guard !https.verifiesIncoming || https.caFile != nil else {
            throw UsageError(message: "verify_incoming: ca_file is required to verify client certificates")
        }
        return addresses
    }

    /// Whether any protocol asks for TLS 1.3. Synod has one minimum version for all of them.
    var requiresTLS13: Bool {
        AgentSecurityKey.tlsPaths("tls_min_version").contains {
            ["TLSv1_3", "tls13"].contains(configuration.text($0))
        }
    }

    /// The cipher suites that Synod offers and that every configured list allows; nil if there is no list.
    func cipherSuites() throws(UsageError) -> [String]? {
        let lists = AgentSecurityKey.tlsPaths("tls_cipher_suites").compactMap {
            configuration.nonEmptyText($0)
        }
        .map { $0.split(separator: ",").map(trimmed) }
        guard !lists.isEmpty else { return nil }
        let common = lists[0].filter { name in
            CipherSuites.has(name) && lists.allSatisfy { $0.contains(name) }
        }
        guard !common.isEmpty else {
            throw UsageError(
                message: "tls_cipher_suites: every list must include the same one of "
                    + CipherSuites.selectable.joined(separator: ", "))
        }
        return common
    }

    private static func isOn(
        _ name: String, for block: String, alias: String? = nil, in configuration: AgentConfiguration
    ) -> Bool {
        if let own = configuration.text("tls.\(block).\(name)") { return own == "true" }
        return configuration.isTrue("tls.defaults.\(name)", name, alias ?? name)
    }

    private static func options(
        for block: String, alias: String, in configuration: AgentConfiguration
    ) throws(UsageError) -> TLSOptions {
        func file(_ name: String) -> String? {
            configuration.nonEmptyText("tls.\(block).\(name)", "tls.defaults.\(name)", name)
        }
        let options = TLSOptions(
            caFile: file("ca_file") ?? file("ca_path"), certFile: file("cert_file"),
            keyFile: file("key_file"),
            verifiesIncoming: isOn("verify_incoming", for: block, alias: alias, in: configuration),
            verifiesOutgoing: isOn("verify_outgoing", for: block, in: configuration))
        guard (options.certFile == nil) == (options.keyFile == nil) else {
            throw UsageError(message: "cert_file and key_file must be set together; add the missing one")
        }
        return options
    }

    // MARK: Listeners

    /// The addresses of the `http`, `https` or `dns` listener as `HOST:PORT` or `unix://PATH`, with Unix
    /// sockets last. The list is empty if the port is turned off.
    func listenAddresses(_ listener: String, defaultPort: Int) throws(UsageError) -> [String] {
        let port = configuration.text("ports.\(listener)").flatMap { Int($0) } ?? defaultPort
        guard port > 0 else { return [] }
        guard port <= 65_535 else { throw UsageError(message: "ports.\(listener) must be at most 65535") }
        let own = "addresses.\(listener)"
        let key = configuration.nonEmptyText(own) == nil ? "client_addr" : own
        var (addresses, sockets): ([String], [String]) = ([], [])
        for word in (configuration.text(key) ?? "127.0.0.1").split(whereSeparator: \.isWhitespace) {
            let host = ServerURL.unbracketed(String(word))
            if host.hasPrefix("unix://"), listener == "http", !host.contains(",") {
                sockets.append(host)
            } else if !host.contains("/"), ServerURL(host: host, port: 0).canBeBound {
                addresses.append("\(host.contains(":") ? "[\(host)]" : host):\(port)")
            } else {
                throw UsageError(
                    message: "\(key): expected an IP address for the \(listener) listener, found \(host)")
            }
        }
        return addresses + sockets
    }

    private static func restrictions(in configuration: AgentConfiguration) throws(UsageError)
        -> HTTPRestrictions
    {
        var restrictions = HTTPRestrictions()
        restrictions.blockedPrefixes = configuration.texts("http_config.block_endpoints")
        if let prefix = restrictions.blockedPrefixes.first(where: { !$0.hasPrefix("/") }) {
            throw UsageError(
                message: "http_config.block_endpoints: expected a path such as /v1/acl, found \"\(prefix)\"")
        }
        for text in configuration.texts("http_config.allow_write_http_from") {
            guard let network = HTTPRestrictions.Network(text) else {
                throw UsageError(
                    message: "http_config.allow_write_http_from: expected a network such as 10.0.0.0/8, "
                        + "found \"\(text)\"")
            }
            restrictions.writeNetworks.append(network)
        }
        let headers = configuration.values("http_config.response_headers")
            .flatMap { AgentConfiguration.blockMembers($0) ?? [] }
        for header in headers {
            let (name, value) = (header.name, header.value.word)
            guard !name.isEmpty,
                name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }),
                !["connection", "content-length", "transfer-encoding"].contains(name.lowercased()),
                value.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F })
            else {
                throw UsageError(
                    message:
                        "http_config.response_headers: \(name.debugDescription) is reserved, or its name "
                        + "or value is not valid in HTTP; correct or remove it")
            }
            restrictions.responseHeaders.append((name, value))
        }
        return restrictions
    }

    // MARK: Limits

    /// The value for `--max-connections-per-address`; nil for Synod's default.
    func connectionsPerAddress() throws(UsageError) -> String? {
        try limit("http_max_conns_per_client", in: 1...1_000_000).map { "\($0)" }
    }

    /// The largest request body. Synod has one limit for values and transactions.
    func bodyBytes() throws(UsageError) -> Int {
        let value = try limit("kv_max_value_size", in: Self.bodyBytesRange) ?? Self.defaultBodyBytes
        // Consul also lets a transaction be as large as a value, whatever txn_max_req_len says.
        if let transaction = try limit("txn_max_req_len", in: 1...Self.bodyBytesRange.upperBound),
            transaction > max(value, Self.defaultBodyBytes)
        {
            throw UsageError(
                message: "limits.txn_max_req_len: values and transactions share one limit; "
                    + "set limits.kv_max_value_size to the same number")
        }
        return value
    }

    private func limit(_ name: String, in range: ClosedRange<Int>) throws(UsageError) -> Int? {
        guard let number = configuration.text("limits.\(name)").flatMap({ Int($0) }), number != 0 else {
            return nil
        }
        guard range.contains(number) else {
            throw UsageError(
                message: "limits.\(name) must be from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }
}
