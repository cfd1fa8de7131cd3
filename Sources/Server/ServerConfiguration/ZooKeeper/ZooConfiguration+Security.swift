import CommandSupport
import TLS

// Encryption and proofs, for which Apache's servers have keys that are the JVM's properties at the same time.
extension ZooConfiguration {
    mutating func takeSecurity() throws(UsageError) {
        if let port = try number("secureClientPort") {
            let host = try bindable(
                ServerURL.unbracketed(properties["secureClientPortAddress"] ?? "0.0.0.0"))
            flags["listen-zookeeper-secure"] = "\(host):\(port)"
        }
        if isTrue("client.portUnification") { flags["zookeeper-port-unification"] = "true" }
        try takeStore("ssl.keyStore", "zookeeper-key-store")
        try takeStore("ssl.trustStore", "zookeeper-trust-store")
        flags["zookeeper-client-auth"] = properties["ssl.clientAuth"]?.lowercased()
        // The version of the JVM's context is the only one where no list says more; TLS means any.
        let versions = properties["ssl.enabledProtocols"] ?? properties["ssl.protocol"]
        if versions != "TLS" { flags["zookeeper-tls-versions"] = versions }
        flags["zookeeper-cipher-suites"] = properties["ssl.ciphersuites"]
        flags["zookeeper-x509-super-user"] = properties["X509AuthenticationProvider.superUser"]
        let superUsers: [String] = properties.entries.filter { ($0.name + ".").hasPrefix("superUser.") }.map(
            \.value)
        flags["zookeeper-super-user"] = superUsers.isEmpty ? nil : superUsers.joined(separator: ",")
        flags["zookeeper-login-file"] = properties["java.security.auth.login.config"].map(JVMFlags.path)
        flags["zookeeper-login-section"] = properties["sasl.serverconfig"]
        flags["zookeeper-digest-algorithm"] = properties["DigestAuthenticationProvider.digestAlg"]
        flags["zookeeper-kerberos-rules"] = properties["security.auth_to_local"]
        for part in ["Host", "Realm"] {
            let key: String = "kerberos.remove\(part)FromPrincipal"
            switch properties[key] {
            case "true"?: flags["zookeeper-kerberos-remove-\(part.lowercased())"] = "true"
            // The IDs in existing ACLs depend on it.
            case let other? where other.lowercased() != "false":
                notices.append(
                    "\(path): \(key)=\(other) has no effect: as in ZooKeeper, only the value true counts")
            default: break
            }
        }
        try takeRequiredSchemes()
    }

    private mutating func takeStore(_ key: String, _ flag: String) throws(UsageError) {
        flags[flag] = properties["\(key).location"]
        flags["\(flag)-password"] = try password(ofStore: key)
    }

    /// Nil if the store has no location.
    func store(_ key: String) throws(UsageError) -> TLSSettings.Store? {
        guard let path: String = properties["\(key).location"], !path.isEmpty else { return nil }
        return TLSSettings.Store(path: path, password: try password(ofStore: key) ?? "")
    }

    /// Throws for an unsupported type. The file's contents tell the supported types apart.
    private func password(ofStore key: String) throws(UsageError) -> String? {
        if let type = properties["\(key).type"], !["", "JKS", "PEM", "PKCS12"].contains(type.uppercased()) {
            throw fail(
                "\(key).type=\(type): only JKS, PEM and PKCS12 stores are supported; convert the file with: "
                    + "keytool -importkeystore -srckeystore FILE -destkeystore FILE.p12 -deststoretype PKCS12"
            )
        }
        guard let path = properties["\(key).passwordPath"], !path.isEmpty else {
            return properties["\(key).password"]
        }
        return try Secrets.nonempty(trimmed(try surroundings.read(path)), from: path)
    }

    private mutating func takeRequiredSchemes() throws(UsageError) {
        // The older key overrides the others: nothing else will do then.
        if isTrue("sessionRequireClientSASLAuth") {
            flags["zookeeper-required-schemes"] = "sasl"
            return
        }
        var schemes: [String] = []
        if isTrue("enforce.auth.enabled") {
            schemes = (properties["enforce.auth.schemes"] ?? "").split(separator: ",").map(trimmed)
            if schemes.isEmpty {
                throw fail("enforce.auth.enabled=true requires at least one scheme in enforce.auth.schemes")
            }
        }
        if !schemes.isEmpty { flags["zookeeper-required-schemes"] = schemes.joined(separator: ",") }
    }
}
