import ChubbyProtocol
import Coordination
import Endpoints
import TextForms

extension ConsoleCall {
    private static let maxListedKeys: Int = 20

    /// What the end of a session would release or delete.
    func previewSessionEnd() async throws -> JSONValue {
        let session: ClientSession = try await chosenSession()
        return try await read { (view: any OrderedReader) in
            let keys: [[UInt8]] = try endableKeys(of: session, in: view)
            let consul: CatalogSession? = try session.consulRecord(in: view)
            return try json(of: [session], in: view)[0].merging([
                "keys": keys.prefix(Self.maxListedKeys).map { JSONValue(base64: $0) }, "keyCount": keys.count,
                "deletesKeys": session.api != .chubby && consul?.behavior != .release,
                "lockDelayMilliseconds": consul.map {
                    Int(min(60_000, $0.lockDelay.nanoseconds / 1_000_000))
                },
            ])
        }
    }

    /// Lets the session expire; see `EndingSessions`. With `at-once` it is revoked while its client may still rely on it.
    func endSession() async throws -> JSONValue {
        let isAtOnce: Bool = try arguments.flag("at-once")
        return try await audited("end-session" + arguments.summary) {
            let session: ClientSession = try await chosenSession()
            guard !server.service.status.isReadOnly(session.api.space) else { throw ServiceError.readOnly }
            let canExpire: Bool = try await read { (view: any OrderedReader) in
                _ = try endableKeys(of: session, in: view)
                return try session.consulRecord(in: view)?.span != 0
            }
            if isAtOnce {
                try await revoke(session)
                return [:]
            }
            guard canExpire else {
                throw AdminFailure.conflict("the session has no TTL, so it can only be ended at once")
            }
            try await server.stopRenewing(session)
            return [:]
        }
    }

    private func chosenSession() async throws -> ClientSession {
        guard let session = ClientSession(try arguments.required("id"), of: try api) else {
            throw AdminFailure.invalid("id is not the ID of a session or lease of this API")
        }
        guard server.mayHaveQuorum else { throw ServiceError.noLeader }
        try await server.call(.linearizableRead)
        return session
    }

    /// While no API is secured everybody may end sessions, but that must not get around the ACL of a node.
    private func endableKeys(of session: ClientSession, in view: any OrderedReader) throws -> [[UInt8]] {
        guard try session.exists(in: view) else { throw AdminFailure.conflict("\(session.name) has ended") }
        let keys: [[UInt8]] = try session.keys(in: view)
        guard try viewer.isAdministrator || keys.allSatisfy({ try mayRelease($0, of: session.api, in: view) })
        else {
            throw AdminFailure.denied("the session holds nodes whose ACLs do not allow you to remove them")
        }
        return keys
    }

    private func mayRelease(_ key: [UInt8], of api: DataAPI, in view: any OrderedReader) throws -> Bool {
        switch api {
        case .etcd, .consul: return true
        case .zookeeper:
            guard
                let parent: TreeNode = try TreeReader(view).node(
                    at: TreePath.parent(of: key), withData: false)
            else { return false }
            return viewer.may(.read, by: parent.access) && viewer.may(.delete, by: parent.access)
        case .chubby:
            guard let stat: CellStat = try CellReader(view).stat(of: CellPath(bytes: key)) else {
                return false
            }
            return viewer.passes(chubbyACL: stat.access.read) && viewer.passes(chubbyACL: stat.access.write)
        }
    }

    private func revoke(_ session: ClientSession) async throws {
        switch session {
        case .etcd(let id):
            let command: Command = try EtcdWriter(call: self).signed(
                LedgerCommand.revokeLease(LeaseID(id)).command)
            if case .refused(let refusal, _) = try await outcome(of: command) as LedgerOutcome,
                refusal != .leaseNotFound
            {
                throw AdminFailure(refusal: refusal)
            }
        case .consul(let id):
            if case .refused(let refusal, _) = try await outcome(of: CatalogCommand.endSession(id).command)
                as CatalogOutcome
            {
                throw AdminFailure(refusal: refusal)
            }
        case .zookeeper, .chubby:
            throw AdminFailure.invalid("a ZooKeeper or Chubby session cannot be ended before its timeout")
        }
    }
}
