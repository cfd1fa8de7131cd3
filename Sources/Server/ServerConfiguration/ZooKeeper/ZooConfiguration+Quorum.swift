import CommandSupport
import TLS
import ZooKeeperDialect

// The keys that protect the connections between servers, and the AdminServer, which uses the same stores.
extension ZooConfiguration {
    static let quorumTLSKeys: [String] =
        (["keyStore.", "trustStore."].flatMap { store in
            ["location", "password", "passwordPath", "type"].map { store + $0 }
        }
        + [
            "clientAuth", "protocol", "enabledProtocols", "ciphersuites", "hostnameVerification",
            "clientHostnameVerification", "allowReverseDnsLookup",
        ])
        .map { "ssl.quorum." + $0 }

    mutating func takeQuorumProtection(_ members: [EnsembleMember]) throws(UsageError) {
        quorum.security = QuorumSecurity(hosts: members.flatMap(\.peerURLs).map(\.host))
        let steps: [String] = ["enableSasl", "learnerRequireSasl", "serverRequireSasl"].map {
            "quorum.auth." + $0
        }
        for (earlier, later) in zip(steps, steps.dropFirst()) where isTrue(later) && !isTrue(earlier) {
            throw fail("\(later)=true requires \(earlier)=true")
        }
        (quorum.enablesSASL, quorum.dialsWithSASL) = (isTrue(steps[0]), isTrue(steps[1]))
        quorum.security.requiresSASL = isTrue(steps[2])
        quorum.serverSection = properties["quorum.auth.server.saslLoginContext"] ?? quorum.serverSection
        quorum.learnerSection = properties["quorum.auth.learner.saslLoginContext"] ?? quorum.learnerSection
        quorum.servicePrincipal =
            properties["quorum.auth.kerberos.servicePrincipal"] ?? quorum.servicePrincipal

        (quorum.dialsWithStores, quorum.unifiesPort) = (isTrue("sslQuorum"), isTrue("portUnification"))
        quorum.stores = try quorumStores(requiredBy: "sslQuorum", offeredBy: "portUnification")
        if quorum.dialsWithStores {
            guard quorum.stores?.authorities != nil else {
                throw fail("sslQuorum=true requires ssl.quorum.trustStore.location")
            }
            let verifies: Bool = isTrue("ssl.quorum.hostnameVerification", standard: true)
            quorum.security.verifiesServerHost = verifies
            quorum.security.verifiesClientHost =
                verifies && !quorum.unifiesPort && quorum.stores?.clientCertificates == .need
                && isTrue("ssl.quorum.clientHostnameVerification", standard: true)
            quorum.security.allowsReverseLookup = isTrue("ssl.quorum.allowReverseDnsLookup", standard: true)
        }
        guard quorum.isEnabled else { return }
        flags["peer-auto-tls"] = "true"
        for flag in ["listen-peer-urls", "initial-advertise-peer-urls", "initial-cluster"] {
            flags[flag]?.replace("http://", with: "https://")
        }
    }

    mutating func takeAdminEncryption() throws(UsageError) {
        adminEncryption = try quorumStores(requiredBy: "admin.forceHttps", offeredBy: "admin.portUnification")
        let needsCertificates: Bool = isTrue("admin.needClientAuth")
        adminEncryption?.clientCertificates = needsCertificates ? .need : .none
        guard needsCertificates else { return }
        guard adminEncryption?.authorities != nil, isTrue("admin.forceHttps") else {
            throw fail(
                "admin.needClientAuth=true requires admin.forceHttps=true and ssl.quorum.trustStore.location")
        }
    }

    /// Nil unless one of the two keys turns TLS on.
    private mutating func quorumStores(requiredBy required: String, offeredBy offered: String)
        throws(UsageError) -> TLSSettings?
    {
        guard isTrue(required) || isTrue(offered) else { return nil }
        guard let identity: TLSSettings.Store = try store("ssl.quorum.keyStore") else {
            if isTrue(required) { throw fail("\(required)=true requires ssl.quorum.keyStore.location") }
            notices.append("\(path): \(offered)=true has no effect without ssl.quorum.keyStore.location")
            return nil
        }
        for (name, value) in properties.entries where name.hasPrefix("ssl.quorum.") {
            // Each key is treated like its counterpart for clients.
            let counterpart: String = name.replacing("ssl.quorum.", with: "ssl.")
            if ZooKey.truthValues.contains(counterpart), !["true", "false"].contains(value.lowercased()) {
                throw fail("\(name)=\(value): expected true or false")
            }
            if !Self.quorumTLSKeys.contains(name),
                case .refused(let harmless, let reason)? = ZooKey.named(counterpart),
                !harmless.contains(value.lowercased())
            {
                throw fail("\(name)=\(Secrets.display(value, of: name)): \(reason)")
            }
        }
        var settings = TLSSettings(identity: identity, authorities: try store("ssl.quorum.trustStore"))
        // `QuorumSecurity` verifies it, by ZooKeeper's rules.
        settings.verifiesHostName = false
        let demand: String = properties["ssl.quorum.clientAuth"] ?? "need"
        guard let clients = TLSSettings.ClientCertificates(rawValue: demand.lowercased()) else {
            throw fail("ssl.quorum.clientAuth=\(demand): expected none, want or need")
        }
        settings.clientCertificates = clients
        func list(_ name: String) -> TLSSettings.NamedList {
            (name, (properties[name] ?? "").split(separator: ",").map(trimmed).filter { $0 != "TLS" })
        }
        let versions: TLSSettings.NamedList = list(
            "ssl.quorum."
                + (properties["ssl.quorum.enabledProtocols"] == nil ? "protocol" : "enabledProtocols"))
        try settings.restrict(versions: versions, suites: list("ssl.quorum.ciphersuites"), &notices)
        return settings
    }
}
