import Coordination
import TextForms

// As whom the client is known.
extension ClientConnection {
    private static let digest = Array("digest".utf8)
    private static let ip = Array("ip".utf8)
    /// What a client is known by goes with each of its changes into the log.
    private static let identityBytes = 16 << 10

    /// Nil where the answer comes later.
    func authenticate(_ scheme: [UInt8], _ credentials: [UInt8]?, _ number: UInt32) -> ZooKeeperReply? {
        switch (scheme, credentials) {
        // Everybody is known by the address already, and who has shown a certificate by that.
        case (Self.ip, _): return .done
        case (ClientIdentity.certificate, _) where hasCertificate: return .done
        case (Self.digest, let credentials?):
            let user = credentials.prefix { $0 != UInt8(ascii: ":") }
            let id =
                Array(user) + [UInt8(ascii: ":")]
                + Base64.encode(endpoint.settings.authentication.digestAlgorithm.hash(credentials))
            let held = actor.identities.reduce(id.count) { $0 + $1.id.count }
            guard held <= Self.identityBytes else { break }
            if user.count == credentials.count { hasNamelessDigest = true }
            if id == endpoint.settings.superDigest {
                becomeSuperuser()
            } else if endpoint.settings.superDigest?.starts(with: id.prefix(user.count + 1)) == true {
                // The scheme accepts any password, but this one was meant for the superuser.
                auditFailedLogin(scheme: scheme)
            }
            add(ClientIdentity(scheme: Self.digest, id: id))
            return .done
        default: break
        }
        auditFailedLogin(scheme: scheme)
        requests.answer(number, .refused(.authenticationFailed), revision: 0, endsConnection: true)
        return nil
    }

    func add(_ identity: ClientIdentity) {
        if !actor.identities.contains(identity) { actor.identities.append(identity) }
        let required = endpoint.settings.authentication.requiredSchemes
        if required.contains(where: { Array($0.utf8) == identity.scheme }) { mustProveIdentity = false }
    }

    private static let superuser: ClientIdentity = ClientIdentity(scheme: Array("super".utf8), id: [])

    func becomeSuperuser() {
        actor.isSuperuser = true
        add(Self.superuser)
    }

    /// Whether the client has logged in as a superuser. With `skipACL`, `actor.isSuperuser` holds for every client.
    var hasSuperuserLogin: Bool { actor.identities.contains(Self.superuser) }

    /// What `whoAmI` shows: of a digest only the user.
    var shownIdentities: [ClientIdentity] {
        actor.identities.map {
            $0.scheme == Self.digest
                ? ClientIdentity(scheme: $0.scheme, id: [UInt8]($0.id.prefix { $0 != UInt8(ascii: ":") }))
                : $0
        }
    }

    /// Who may only read sees of the others' digests no more than whose they are.
    func shown(_ access: [AccessEntry]) throws -> [AccessEntry] {
        guard actor.may(.read, by: access) || actor.may(.administer, by: access) else {
            throw TreeRefusal.noAuthority
        }
        guard !actor.may(.administer, by: access) else { return access }
        return access.map { entry in
            guard entry.identity.scheme == Self.digest,
                let colon = entry.identity.id.firstIndex(of: UInt8(ascii: ":"))
            else { return entry }
            var entry = entry
            entry.identity.id = [UInt8](entry.identity.id[...colon]) + [UInt8(ascii: "x")]
            return entry
        }
    }
}
