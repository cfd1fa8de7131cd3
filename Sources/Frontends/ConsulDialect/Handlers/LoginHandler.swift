import Coordination
import NIOCore

/// `/v1/acl/login` and `/v1/acl/logout`: exchanges a JWT for a token with the permissions of the matching binding rules.
struct LoginHandler: CallScoped {
    let call: ConsulCall

    /// - Parameter hasFetchedKeys: whether the auth method's key set has been fetched for this request.
    func logIn(hasFetchedKeys: Bool = false) throws(ConsulFault) {
        let fields = try request.fields()
        let (name, proof) = (try fields.text("AuthMethod") ?? "", try fields.text("BearerToken") ?? "")
        let meta = fields.value["Meta"].flatMap { $0 == .null || $0 == .object([:]) ? nil : $0 }
        let datacenter = datacenter
        let document = try store.read { seen -> CatalogDocument? in
            guard let kept = try seen.all.document(.loginMethod, name.lowercased()) else {
                throw ConsulFault(.forbidden, "ACL not found: auth method \"\(name)\" not found")
            }
            let method = try LoginMethod(RequestFields(.kept(kept)))
            let remote: RemoteKeySets.Entry? = method.keySource.map { endpoint.server.access.keySets[$0] }
            let keys: [String]? = remote?.trustedKeys().candidates(for: proof)
            try runner.charge(units: HandlerRunner.signatureUnits * (keys?.count ?? 0))
            let signed: TokenClaims? = method.signedClaims(of: proof, keys: keys)
            if let source = method.keySource, let remote, !hasFetchedKeys,
                signed == nil || !remote.isFresh()
            {
                logIn(afterFetching: source, of: method.name)
                return nil
            }
            if signed == nil, remote?.hasFailed == true {
                throw ConsulFault(
                    "cannot fetch the JWKSURL of auth method \"\(name)\"; the server log has the cause")
            }
            guard let claims = try signed.flatMap({ try method.attributes(of: $0) }) else {
                var fault = ConsulFault(.forbidden, "Permission denied")
                fault.reason =
                    "the token is not signed by a key of \"\(name)\", is expired or not yet valid, "
                    + "or has the wrong issuer or audience"
                throw fault
            }
            var token = AccessToken()
            for rule in try seen.all.documents(.bindingRule) {
                let rule = try BindingRule(RequestFields(.kept(rule)))
                guard rule.method.lowercased() == method.name.lowercased(),
                    let grants = try rule.grants(to: claims, in: datacenter, seen.all)
                else { continue }
                token.grants.add(grants)
            }
            guard !token.grants.isEmpty else {
                var fault = ConsulFault(.forbidden, "Permission denied")
                fault.reason = "no binding rule of \"\(name)\" matches the claims of this token"
                throw fault
            }
            token.description =
                "token created via login"
                + (meta.map { ": " + String(decoding: $0.encoded(), as: UTF8.self) } ?? "")
            (token.isLocal, token.method) = (method.locality != "global", method.name)
            token.expires = method.seconds > 0 ? Timestamp.now + method.seconds : 0
            return try token.document(in: seen.all)
        }
        guard let document else { return }
        documents.change([.put(document, index: 0)]) { _ in
            ConsulAnswer(ConsulFault("the login conflicted with a concurrent request; try again"))
        } _: { document, reader in
            guard let document else { throw ConsulFault("the token was deleted by a concurrent request") }
            return .json(try TokenHandler.json(document, in: reader))
        }
    }

    private func logIn(afterFetching source: RemoteKeySets.Source, of method: String) {
        runner.perform { [self] in
            endpoint.server.access.keySets.refresh(source, on: endpoint.eventLoop) {
                [log = endpoint.server.settings.log] in
                log("cannot fetch the JWKSURL of auth method \(method): \($0)")
            }.assumeIsolated().whenSuccess { [self] in
                guard !call.isOver else { return }
                store.inspect { [self] _ in
                    try logIn(hasFetchedKeys: true)
                    return nil
                }
                endpoint.flush()
            }
        }
    }

    /// Only of a token that came from a login.
    func logOut() throws(ConsulFault) {
        guard !caller.secret.isEmpty else { throw ConsulFault.noToken }
        let token = try store.read { seen in try endpoint.server.access.token(caller.secret, in: seen.all) }
        guard !token.method.isEmpty else { throw ConsulFault(.forbidden, "Permission denied") }
        documents.change([.remove(.token, token.accessor.lowercased(), index: nil)]) { _ in
            ConsulAnswer()
        } _: { _, _ in
            ConsulAnswer()
        }
    }
}
