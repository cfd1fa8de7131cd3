import Coordination
import Endpoints

// Tells `ClientTraffic` and the audit log who makes a request.
extension ClientConnection {
    /// As `shownIdentities`. A digest without a colon has no name, and what stands in its place may be the password.
    var loggedIdentities: [ClientIdentity] {
        guard hasNamelessDigest else { return shownIdentities }
        return shownIdentities.map {
            $0.scheme.elementsEqual("digest".utf8) ? ClientIdentity("digest", "?") : $0
        }
    }

    /// The first identity that the client has added, or the superuser's, as `SCHEME:ID`.
    var client: ClientLabel {
        guard actor.identities.count > 1 else { return anonymousClient }
        let identity: ClientIdentity =
            hasSuperuserLogin && !hasCertificate && actor.identities[1].scheme != ClientIdentity.sasl
            ? ClientIdentity("super", "") : loggedIdentities[1]
        return anonymousClient.naming(
            identity.id.isEmpty ? identity.scheme : identity.scheme + [UInt8(ascii: ":")] + identity.id)
    }

    /// Returns false if the request exceeds a rate limit.
    func admits(_ request: ZooKeeperRequest) -> Bool {
        guard let (path, isWrite) = request.target else { return true }
        return endpoint.settings.authorizer.traffic.admits(
            on: .zookeeper, isWrite: isWrite, key: path, from: client)
    }

    func request(for command: TreeCommand) -> ServiceRequest {
        endpoint.settings.authorizer.traffic.request(for: command.command, from: client)
    }

    func auditIfDenied(_ reply: ZooKeeperReply, to origin: RequestOrigin) {
        guard reply.isDenial else { return }
        endpoint.settings.authorizer.audit.denied(
            AuditEvent(
                api: ZooKeeperAdministrators.name,
                action: Opcode(rawValue: origin.opcode).map { "\($0)" } ?? "opcode \(origin.opcode)",
                by: client),
            because: ZooKeeperError.noAuthority.auditReason)
    }
}

extension ZooKeeperReply {
    fileprivate var isDenial: Bool {
        switch self {
        case .refused(let error): error == .noAuthority
        case .multi(let results):
            results.contains { if case .refused(.noAuthority) = $0 { true } else { false } }
        default: false
        }
    }
}

extension ZooKeeperRequest {
    /// The first path of the request. Nil for a request that the rate limits leave alone, because it keeps the session
    /// and its watches, ends them, or may release a lock.
    fileprivate var target: (path: [UInt8], isWrite: Bool)? {
        switch self {
        case .change(let change) where change.operation.mayReleaseLock: nil
        case .change(let change): (change.operation.targetPath, true)
        case .multi(let changes): (changes.first?.operation.targetPath ?? [], true)
        case .exists(let path, _), .getData(let path, _), .getChildren(let path, _, _), .getACL(let path),
            .getEphemerals(let path), .getAllChildrenNumber(let path), .addWatch(let path, _),
            .sync(let path):
            (path, false)
        case .multiRead: ([], false)
        case .setWatches, .checkWatches, .removeWatches, .auth, .sasl, .whoAmI, .ping, .closeSession,
            .reconfig:
            nil
        }
    }
}

extension TreeOperation {
    /// Clients release a lock by deleting a sequential znode.
    fileprivate var mayReleaseLock: Bool {
        guard case .delete(let path, _) = self else { return false }
        return path.count > 10 && path.suffix(10).allSatisfy { (0x30...0x39).contains($0) }
    }

    fileprivate var targetPath: [UInt8] {
        switch self {
        case .create(let create): create.path
        case .delete(let path, _), .setData(let path, _, _), .setAccess(let path, _, _), .check(let path, _),
            .collect(let path):
            path
        }
    }
}
