import Coordination
import Endpoints

// Tells `ClientTraffic` and the audit log who makes a request.
extension ClientConnection {
    /// The first identity that the client has added, as `SCHEME:ID`.
    var client: ClientLabel {
        guard actor.identities.count > 1 else { return anonymousClient }
        let identity: ClientIdentity = shownIdentities[1]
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
    /// and its watches or ends them.
    fileprivate var target: (path: [UInt8], isWrite: Bool)? {
        switch self {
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
    fileprivate var targetPath: [UInt8] {
        switch self {
        case .create(let create): create.path
        case .delete(let path, _), .setData(let path, _, _), .setAccess(let path, _, _), .check(let path, _),
            .collect(let path):
            path
        }
    }
}
