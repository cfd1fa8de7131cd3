import CommandSupport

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
        flags["zookeeper-super-user"] = properties["superUser"]
        flags["zookeeper-login-file"] = properties["java.security.auth.login.config"]
        try takeRequiredSchemes()
    }

    private mutating func takeStore(_ key: String, _ flag: String) throws(UsageError) {
        // Which of the two others it is, a file says by itself.
        if let type = properties["\(key).type"], !["PEM", "PKCS12"].contains(type.uppercased()) {
            throw fail(
                "\(key).type=\(type): only PEM and PKCS12 stores are supported; convert the file with: "
                    + "keytool -importkeystore -srckeystore FILE -destkeystore FILE.p12 -deststoretype PKCS12"
            )
        }
        flags[flag] = properties["\(key).location"]
        flags["\(flag)-password"] = properties["\(key).password"]
        if let path = properties["\(key).passwordPath"], !path.isEmpty {
            flags["\(flag)-password"] = trimmed(try surroundings.read(path))
        }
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
