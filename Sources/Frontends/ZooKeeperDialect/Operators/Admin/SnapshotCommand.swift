import Coordination
import Endpoints
import HTTP
import NIOCore
import NIOHTTP1
import Synchronization
import TextForms

// The AdminServer's commands `snapshot` and `restore`.
extension ZooKeeperServer {
    /// The snapshot is built in memory, because its size and its ACLs precede the znodes.
    private static let snapshotLimitBytes: Int = 1 << 30

    /// Nil if the request is for another command.
    func backupPage(for head: HTTPRequestHead, from origin: ClientOrigin, on eventLoop: any EventLoop)
        -> EventLoopFuture<Page>?
    {
        let parts: [Substring] = head.uri.split(
            separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        let refusal: Page
        switch parts[0] {
        case "/commands/restore", "/commands/rest":
            refusal = Self.failure(
                .notImplemented, of: "restore",
                "a running ensemble cannot be restored; stop it, and run synod restore FILE --zoo-cfg=ZOO.CFG for each server"
            )
        case "/commands/snapshot", "/commands/snap":
            let query: [Substring] = parts.dropFirst().flatMap { $0.split(separator: "&") }
            guard let page: Page = refusalOfSnapshot(head, query) else {
                let authorization: String? = head.headers.first(name: "authorization")
                return service.confirmBackup(on: eventLoop).flatMap { [self] in
                    snapshot(authorization: authorization, from: origin, on: eventLoop)
                }.flatMapErrorThrowing { (error: any Error) in
                    guard error is UnconfirmedBackup else { throw error }
                    return Self.failure(.serviceUnavailable, "\(error)")
                }
            }
            refusal = page
        default: return nil
        }
        return eventLoop.makeSucceededFuture(refusal)
    }

    private func refusalOfSnapshot(_ head: HTTPRequestHead, _ query: [Substring]) -> Page? {
        guard head.method == .GET else { return Self.failure(.methodNotAllowed, "only GET is allowed") }
        guard settings.servesSnapshots else {
            return Self.failure(
                .serviceUnavailable, "the command is disabled by admin.snapshot.enabled=false")
        }
        guard !query.contains(where: { $0.hasPrefix("streaming=") && $0.lowercased() != "streaming=true" })
        else {
            return Self.failure(.badRequest, "Synod keeps no snapshot files; use streaming=true")
        }
        return nil
    }

    private func snapshot(authorization: String?, from origin: ClientOrigin, on eventLoop: any EventLoop)
        -> EventLoopFuture<Page>
    {
        let promise: EventLoopPromise<Page> = eventLoop.makePromise()
        reads.submit(for: ObjectIdentifier(self)) { [self] in
            var event = AuditEvent(
                api: ZooKeeperAdministrators.name, action: "save a snapshot", address: origin.address)
            do {
                try authorizeSnapshot(authorization, from: origin, &event)
                let page: Page = try snapshotPage()
                settings.authorizer.audit.succeeded(event)
                promise.succeed(page)
            } catch let refusal as SnapshotRefusal {
                settings.authorizer.audit.failed(event, because: refusal.reason)
                promise.succeed(Self.failure(refusal.status, refusal.reason))
            } catch {
                service.note(failedReading: error)
                settings.authorizer.audit.failed(event, because: "the store cannot be read")
                promise.fail(error)
            }
        }
        return promise.futureResult
    }

    private func snapshotPage() throws -> Page {
        guard !isTakingSnapshot.exchange(true, ordering: .acquiring) else {
            throw SnapshotRefusal(
                status: .tooManyRequests, reason: "another snapshot is in progress; try again later")
        }
        defer { isTakingSnapshot.store(false, ordering: .releasing) }
        let view: any OrderedView = try service.openView()
        defer { view.close() }
        do {
            let snapshot = try ApacheSnapshot(
                TreeReader(view), limitBytes: Self.snapshotLimitBytes)
            var page = Page(
                type: "application/octet-stream", text: "",
                headers: [
                    ("last_zxid", "0x" + String(snapshot.zxid, radix: 16)),
                    ("snapshot_size", "\(snapshot.bytes.count)"),
                ])
            page.body = snapshot.bytes
            return page
        } catch is ApacheSnapshot.TooLarge {
            throw SnapshotRefusal(
                status: .insufficientStorage, reason: "the snapshot would exceed 1 GiB; use synod backup")
        }
    }

    // MARK: Authorization

    /// A snapshot holds every znode, whatever its ACL, so it is a cluster-wide operation.
    private func authorizeSnapshot(
        _ authorization: String?, from origin: ClientOrigin, _ event: inout AuditEvent
    ) throws {
        guard let secret: String = Self.secret(in: authorization) else {
            throw SnapshotRefusal(
                status: .unauthorized, reason: "send the header Authorization: digest NAME:PASSWORD")
        }
        let superuser: String? = try service.read {
            ZooKeeperAdministrators(settings).administrator(with: secret, in: $0)
        }
        if let superuser { event.caller = superuser }
        switch settings.authorizer.authorize(
            .backup, on: ZooKeeperAdministrators.name,
            standing: superuser == nil ? .unprivileged : .administrator,
            secret: secret, from: origin, service)
        {
        case .granted(let administrator): event.caller = administrator
        case .refused(let reason): throw SnapshotRefusal(status: .forbidden, reason: reason)
        case .leftToAPI:
            guard try superuser != nil || settings.skipsACLs || hasAllPermissionsOnRoot(Array(secret.utf8))
            else {
                throw SnapshotRefusal(
                    status: .forbidden, reason: "a snapshot requires all permissions on the znode /")
            }
        }
    }

    /// ZooKeeper's own rule, which applies while no API is secured.
    private func hasAllPermissionsOnRoot(_ credentials: [UInt8]) throws -> Bool {
        let colon = UInt8(ascii: ":")
        let id: [UInt8] =
            Array(credentials.prefix { $0 != colon }) + [colon]
            + Base64.encode(settings.authentication.digestAlgorithm.hash(credentials))
        let actor = TreeActor(
            session: SessionID(0), attachment: 0,
            identities: [ClientIdentity(scheme: Array("digest".utf8), id: id)])
        let root: TreeNode? = try service.read { try TreeReader($0).node(at: TreePath.root, withData: false) }
        return root.map { actor.may(.all, by: $0.access) } ?? false
    }

    private static func failure(
        _ status: HTTPResponseStatus, of command: String = "snapshot", _ reason: String
    ) -> Page {
        Page(status, type: "application/json", text: AdminAnswer.failure(of: command, reason).apacheEncoded())
    }
}

private struct SnapshotRefusal: Error {
    let status: HTTPResponseStatus
    let reason: String
}
