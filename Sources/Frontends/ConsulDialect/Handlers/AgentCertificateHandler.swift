import Coordination
import TLS

/// `/v1/internal/agent/certificate`: signs the certificate of a client agent for `auto_encrypt`. `AgentAuthorization` has
/// demanded `node:write` from the agent's token.
struct AgentCertificateHandler: CallScoped {
    let call: ConsulCall

    func issue() throws(ConsulFault) {
        guard endpoint.server.access.settings.issuesAgentCertificates else {
            throw ConsulFault(
                .forbidden, "this server issues no certificates; set auto_encrypt.allow_tls on all servers")
        }
        guard !checks.catchUpIfPossible() else { return }
        try runner.charge(units: HandlerRunner.signatureUnits)
        let csr: CertificateRequest = try AgentCertificateAuthority.request(
            try request.fields().text("CSR") ?? "", of: nodeName, in: datacenter)
        try store.read { (seen: SeenCatalog) in
            let known = try AgentCertificateAuthority(in: seen.all)
            if try known?.canSign() == true { return call.respond(try certificate(for: csr, in: seen)) }
            // If another request creates the CA first, this write is refused and that CA signs.
            let creation: DocumentChange = .put(
                try AgentCertificateAuthority.generate(), index: UInt64(known?.index ?? 0))
            call.submit(.changeDocuments([creation])) { [self] _ in
                store.inspect { [self] in try certificate(for: csr, in: $0) }
                endpoint.flush()
                return nil
            }
        }
    }

    private func certificate(for csr: CertificateRequest, in seen: SeenCatalog) throws -> ConsulAnswer {
        guard let authority = try AgentCertificateAuthority(in: seen.all) else {
            throw ConsulFault("the CA was deleted by a concurrent restore; try again")
        }
        let issued: JSONValue = try authority.sign(
            csr, for: nodeName, in: datacenter, at: try LedgerReader(seen.view).revision())
        return .json(.object(["IssuedCert": issued, "ConnectCARoots": try authority.roots()]))
    }
}
