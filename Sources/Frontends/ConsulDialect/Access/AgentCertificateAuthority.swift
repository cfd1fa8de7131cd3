import Coordination
import TLS
import TextForms

/// The CA that signs the certificates of client agents for `auto_encrypt`. It is imported or created at its first use,
/// and is part of the Consul state, so every server can sign and snapshots contain its key.
package struct AgentCertificateAuthority {
    static let documentName: String = "agent-ca"
    private static let rootDays: Int = 3650
    private static let leafDays: Int = 3
    private static let encoding = PercentEncoding(alphanumericsAnd: "-._~")

    let index: Int64
    private let root: IssuedCertificate
    private let fields: RequestFields

    var certificate: String { String(decoding: root.certificate, as: UTF8.self) }

    init?(in reader: CatalogReader) throws {
        guard let document: CatalogDocument = try reader.document(.setting, Self.documentName) else {
            return nil
        }
        let fields = RequestFields(.kept(document))
        root = IssuedCertificate(
            certificate: Array((try fields.text("Certificate") ?? "").utf8),
            key: Array((try fields.text("Key") ?? "").utf8))
        (index, self.fields) = (document.modified, fields)
    }

    static func generate() throws -> CatalogDocument {
        let id: String = AccessToken.newID()
        let root = try IssuedCertificate(
            subject: ("CN", "Agent CA \(id)"), .authority(domains: []), days: rootDays, issuer: nil)
        return CatalogDocument(
            .setting, documentName,
            json: .object([
                "Certificate": .text(String(decoding: root.certificate, as: UTF8.self)),
                "Key": .text(String(decoding: root.key, as: UTF8.self)), "ClusterID": .text(id),
            ]))
    }

    /// Whether a root from another system can sign with this key. Both are in PEM.
    static func isUsable(certificate: String, key: String) -> Bool {
        // OpenSSL would ask for a password on the terminal.
        guard !(certificate + key).contains("ENCRYPTED") else { return false }
        let root = IssuedCertificate(certificate: Array(certificate.utf8), key: Array(key.utf8))
        let leaf = try? IssuedCertificate(
            subject: ("CN", "Client agent"), .endpoint(names: ["localhost"]), days: leafDays, issuer: root)
        return leaf != nil
    }

    /// Whether the root outlives a certificate that is issued now.
    func canSign() throws -> Bool {
        try CertificateDetails(pem: root.certificate).notAfter > Timestamp.now
            + UInt64(Self.leafDays * 86_400)
    }

    private var clusterID: String { (try? fields.text("ClusterID")) ?? "" }

    /// The node that the SPIFFE ID in a CSR names. Nil if it is not the CSR of an agent.
    package static func node(inRequest pem: String) -> String? {
        (try? CertificateRequest(pem: Array(pem.utf8))).flatMap(node(in:))
    }

    private static func node(in request: CertificateRequest) -> String? {
        let parts: [Substring] = request.uris.first?.split(separator: "/") ?? []
        guard request.uris.count == 1, parts.count == 8, parts[0] == "spiffe:",
            parts[2...4].joined(separator: "/") == "agent/client/dc", parts[6] == "id"
        else { return nil }
        return PercentEncoding.decode(parts[7], plusIsSpace: false)
    }

    /// Throws unless the agent of `node` may have a certificate with the names in the CSR.
    static func request(_ pem: String, of node: String, in datacenter: String) throws(ConsulFault)
        -> CertificateRequest
    {
        let request: CertificateRequest
        do { request = try CertificateRequest(pem: Array(pem.utf8)) } catch {
            throw ConsulFault(.badRequest, error.description)
        }
        guard request.uris.isEmpty || Self.node(in: request) == node else {
            throw ConsulFault(.badRequest, "the URI in the CSR is not the SPIFFE ID of the agent \(node)")
        }
        // HashiCorp's agents also trust this CA when they verify a server.
        for name in request.hosts {
            let labels: [Substring] = name.lowercased().split(separator: ".")
            for (label, next) in zip(labels, labels.dropFirst()) where next == datacenter.lowercased() {
                guard label == "server" || label.contains("*") else { continue }
                throw ConsulFault(
                    .badRequest, "\(name) would identify a server; remove it from auto_encrypt.dns_san")
            }
        }
        return request
    }

    /// Returns Consul's `IssuedCert`. Only the key and the host names come from the CSR.
    func sign(_ request: CertificateRequest, for node: String, in datacenter: String, at revision: Int64)
        throws -> JSONValue
    {
        let uri: String =
            "spiffe://\(clusterID).consul/agent/client/dc/\(datacenter)/id/\(Self.encoding.encode(node))"
        let leaf = try IssuedCertificate(
            subject: ("CN", "Client agent"), .endpoint(names: request.hosts + [uri]), days: Self.leafDays,
            issuer: root, request: request)
        let details = try CertificateDetails(pem: leaf.certificate)
        return .object([
            "SerialNumber": .text(details.serialNumber),
            "CertPEM": .text(String(decoding: leaf.certificate, as: UTF8.self)),
            "Agent": .text(node), "AgentURI": .text(uri),
            "ValidAfter": .text(Timestamp.text(details.notBefore)),
            "ValidBefore": .text(Timestamp.text(details.notAfter)), "CreateIndex": .number(revision),
            "ModifyIndex": .number(revision),
        ])
    }

    /// The response of `/v1/connect/ca/roots`.
    func roots() throws -> JSONValue {
        let details = try CertificateDetails(pem: root.certificate)
        let keyType: JSONValue = fields.value["KeyType"] ?? .text("ec")
        let keyBits: JSONValue = fields.value["KeyBits"] ?? .number("256")
        let entry: JSONValue = .object([
            "ID": .text(details.keyID), "Name": .text("Agent CA"), "SigningKeyID": .text(details.keyID),
            "ExternalTrustDomain": .text(clusterID), "NotBefore": .text(Timestamp.text(details.notBefore)),
            "NotAfter": .text(Timestamp.text(details.notAfter)), "RootCert": .text(certificate),
            "Active": .flag(true),
            "PrivateKeyType": keyType, "PrivateKeyBits": keyBits, "CreateIndex": .number(index),
            "ModifyIndex": .number(index),
        ])
        return .object([
            "ActiveRootID": .text(details.keyID), "TrustDomain": .text("\(clusterID).consul"),
            "Roots": .list([entry]),
        ])
    }
}

extension ConsulServer {
    /// The root of the certificates that `auto_encrypt` issues, in PEM. Nil before the first, and without `allow_tls`.
    package var agentRootCertificate: String? {
        guard access.settings.issuesAgentCertificates else { return nil }
        return try? service.read { try AgentCertificateAuthority(in: CatalogReader($0))?.certificate }
    }
}
