import Coordination
import TLS

// `/v1/internal/agent/certificate`. `authorizeAgent` has demanded `node:write` from the agent's token.
extension ConsulCall {
    /// The work of an operation with a public key, which is more than an event loop may do.
    static let signatureUnits: Int = 1000

    func issueAgentCertificate() throws(ConsulFault) {
        guard endpoint.server.access.settings.issuesAgentCertificates else {
            throw ConsulFault(
                .forbidden, "this server issues no certificates; set auto_encrypt.allow_tls on all servers")
        }
        try charge(units: Self.signatureUnits)
        let request: CertificateRequest = try AgentCertificateAuthority.request(
            try fields().text("CSR") ?? "", of: nodeName, in: datacenter)
        try now { (seen: SeenCatalog) in
            let known = try AgentCertificateAuthority(in: seen.all)
            if try known?.canSign() == true { return respond(try certificate(for: request, in: seen)) }
            // If another request creates the CA first, this write is refused and that CA signs.
            let creation: DocumentChange = .put(
                try AgentCertificateAuthority.generate(), index: UInt64(known?.index ?? 0))
            submit(.changeDocuments([creation])) { [self] _ in
                inspect { [self] in try certificate(for: request, in: $0) }
                endpoint.flush()
                return nil
            }
        }
    }

    private func certificate(for request: CertificateRequest, in seen: SeenCatalog) throws -> ConsulAnswer {
        guard let authority = try AgentCertificateAuthority(in: seen.all) else {
            throw ConsulFault("the CA was deleted by a concurrent restore; try again")
        }
        let issued: JSONValue = try authority.sign(
            request, for: nodeName, in: datacenter, at: try LedgerReader(seen.view).revision())
        return .json(.object(["IssuedCert": issued, "ConnectCARoots": try authority.roots()]))
    }
}
