import CommandSupport
import TLS

// A client agent forwards HTTP requests and DNS queries to the servers. These rules make sure that it does so
// only in ways that its security settings allow.
extension AgentPlan {
    /// Takes the servers to forward to. With `verify_outgoing` they are reached over HTTPS, on port 8501 by
    /// default.
    mutating func take(servers texts: [String], _ security: AgentSecurity) throws(UsageError) {
        let (tls, setting) = (security.internalRPC, security.outgoingTLSSetting)
        if let setting, tls.caFile == nil {
            throw UsageError(message: "\(setting): ca_file is required to verify the servers' certificates")
        }
        try take(
            servers: texts, scheme: setting == nil ? "http" : "https", port: setting == nil ? 8500 : 8501
        ) { () throws(TLSFailure) in
            try TLSCaller(authorities: tls.caFile, certificate: tls.certFile, key: tls.keyFile)
        }
        for index in servers.indices { servers[index].requiredName = security.serverName }
        guard let plain = servers.first(where: { !$0.url.isEncrypted }) else { return }
        if let setting {
            throw UsageError(
                message: "\(setting): retry_join names \(plain.url.text), which is not encrypted; "
                    + "use HOST or https://HOST:PORT")
        }
        if security.hasGossipKey {
            throw UsageError(
                message: "encrypt: a client agent protects its traffic with TLS only; "
                    + "set verify_outgoing and ca_file, and set ports.https on the servers")
        }
    }

    /// Throws for settings that a server enforces and a client agent cannot.
    func refuseUnenforced(_ security: AgentSecurity) throws(UsageError) {
        guard try security.listenAddresses("https", defaultPort: -1).isEmpty else {
            throw UsageError(
                message:
                    "ports.https is not supported on a client agent; remove it, and keep addresses.http on "
                    + "loopback or a Unix socket")
        }
        if let setting = security.outgoingTLSSetting ?? (security.hasGossipKey ? "encrypt" : nil),
            !names.isEmpty
        {
            throw UsageError(
                message: "\(setting): a client agent would forward DNS queries to the servers unencrypted; "
                    + "set ports.dns = -1, and send DNS queries to the servers")
        }
        let hasCipherSuites = try security.cipherSuites() != nil
        if servers.contains(where: \.url.isEncrypted), security.requiresTLS13 || hasCipherSuites {
            throw UsageError(
                message:
                    "\(hasCipherSuites ? "tls_cipher_suites" : "tls_min_version") is not enforced on a client "
                    + "agent; set it on the servers only, which apply it to every connection")
        }
        guard try security.bodyBytes() >= AgentSecurity.defaultBodyBytes else {
            throw UsageError(
                message:
                    "limits.kv_max_value_size is not enforced on a client agent; set it on the servers only")
        }
    }
}
