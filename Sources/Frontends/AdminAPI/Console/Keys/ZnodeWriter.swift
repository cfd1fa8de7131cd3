import Coordination
import Endpoints

struct ZnodeWriter: KeyWriter {
    private static let batch: Int = 256
    private static let sessionMilliseconds: Int64 = 60_000

    let call: ConsoleCall

    /// Unless the entry has an ACL, a new znode gets that of its parent.
    func put(_ entry: KeyEntry, at key: [UInt8]) async throws {
        guard TreePath.isValid(key) else { throw AdminFailure.invalid("ZooKeeper does not allow this path") }
        let wanted: [AccessEntry]? = if case .znode(let entries)? = entry.acl { entries } else { nil }
        if entry.version > 0 {
            let present: [AccessEntry] = try node(key, permitting: .write).access
            var operations: [TreeOperation] = [
                .setData(key, entry.value, version: try dataVersion(of: key, at: entry.version))
            ]
            if let wanted, wanted != present {
                _ = try node(key, permitting: .administer)
                operations.append(.setAccess(key, wanted, version: nil))
            }
            return try await apply([operations])
        }
        let inherited: [AccessEntry] = try node(TreePath.parent(of: key), permitting: .create).access
        let access: [AccessEntry] = wanted ?? inherited
        try await apply([[.create(TreeOperation.Create(path: key, data: entry.value, access: access))]])
    }

    func delete(_ key: [UInt8], version: Int64) async throws {
        guard TreePath.isValid(key), key != TreePath.root else {
            throw AdminFailure.invalid("this path cannot be deleted")
        }
        _ = try node(TreePath.parent(of: key), permitting: .delete)
        try await apply([[.delete(key, version: try dataVersion(of: key, at: version))]])
    }

    func copy(_ entry: KeyEntry, from key: [UInt8], to target: [UInt8], deletesSource: Bool) async throws {
        guard TreePath.isValid(key), TreePath.isValid(target), key != TreePath.root else {
            throw AdminFailure.invalid("ZooKeeper does not allow this path")
        }
        _ = try node(TreePath.parent(of: target), permitting: .create)
        if deletesSource { _ = try node(TreePath.parent(of: key), permitting: .delete) }
        let source: TreeNode = try node(key, permitting: .read)
        let version: Int64 = try dataVersion(of: key, at: entry.version)
        var creation = TreeOperation.Create(path: target, data: entry.value, access: source.access)
        creation.kind = try call.server.service.read { try TreeReader($0).kind(ofNodeAt: key) } ?? .persistent
        try await apply([
            [
                .create(creation),
                deletesSource ? .delete(key, version: version) : .check(key, version: version),
            ]
        ])
    }

    /// It checks all ACLs first, and then deletes in several transactions.
    func deleteTree(_ directory: [UInt8]) async throws {
        let batches: [[TreeOperation]] = try await call.server.scan {
            [viewer = call.viewer] (view: any OrderedReader) in
            let browser = ZnodeBrowser(reader: TreeReader(view), viewer: viewer)
            let paths: [[UInt8]] = try browser.pathsToDelete(directory)
            for path in paths {
                let parent: TreeNode? = try browser.reader.node(
                    at: TreePath.parent(of: path), withData: false)
                guard viewer.may(.delete, by: parent?.access ?? []), try browser.mayRead(path) != false else {
                    throw AdminFailure.denied(
                        "the ACLs do not allow reading and deleting every znode of the tree")
                }
            }
            return stride(from: 0, to: paths.count, by: Self.batch).map {
                paths[$0...].prefix(Self.batch).map { .delete($0, version: nil) }
            }
        }
        try await apply(batches)
    }

    private func node(_ path: [UInt8], permitting permission: Permissions) throws -> TreeNode {
        try call.server.service.read { (view: any OrderedReader) in
            let browser = ZnodeBrowser(reader: TreeReader(view), viewer: call.viewer)
            let node: TreeNode? = try browser.reader.node(at: path, withData: false)
            if let node, call.viewer.may(permission, by: node.access) { return node }
            guard node == nil, try browser.mayKnowAbsence(of: path) else {
                throw AdminFailure.denied("the ACL does not allow this write")
            }
            throw permission == .create
                ? AdminFailure.conflict("the parent does not exist; create it first") : .keyChanged
        }
    }

    /// ZooKeeper compares its own version counter, and the console the revision.
    private func dataVersion(of path: [UInt8], at revision: Int64) throws -> Int64 {
        guard
            let stat: NodeStat = try call.server.service.read({
                try TreeReader($0).node(at: path, withData: false)?.stat
            }),
            max(1, stat.modRevision) == revision
        else { throw AdminFailure.keyChanged }
        return stat.version
    }

    private func apply(_ batches: [[TreeOperation]]) async throws {
        let session: (id: SessionID, attachment: Int64) = try await call.server.openTreeSession(
            milliseconds: Self.sessionMilliseconds)
        let actor: TreeActor = call.viewer.actor(session: session.id, attachment: session.attachment)
        var failure: AdminFailure?
        var done: Int = 0
        do {
            for operations in batches {
                if done > 0 {
                    try await call.server.call(.renewLeases([session.id.lease(over: session.attachment)]))
                }
                var request = TreeChangeRequest(
                    operations, by: actor, at: ClientTraffic.unixMilliseconds)
                request.enforcesQuotas = true
                if case .refused(let refusal, _, _) = try await call.outcome(
                    of: TreeCommand.change(request).command) as TreeOutcome
                {
                    throw Self.failure(refusal)
                }
                done += operations.count
            }
        } catch { failure = AdminFailure(error).afterDeleting(done) }
        _ = try? await call.server.call(
            .command(TreeCommand.closeSession(session.id, attachment: session.attachment).command))
        if let failure { throw failure }
    }

    private static func failure(_ refusal: TreeRefusal) -> AdminFailure {
        switch refusal {
        case .ledger(let refusal): AdminFailure(refusal: refusal)
        case .badVersion, .nodeExists, .noNode: .keyChanged
        case .noAuthority: .denied("the ACL does not allow this write")
        case .notEmpty: .conflict("the znode has children")
        case .noChildrenForEphemerals: .conflict("an ephemeral znode cannot have children")
        case .quotaExceeded: .conflict("a ZooKeeper quota would be exceeded")
        default: .conflict("ZooKeeper refuses the write: \(refusal)")
        }
    }
}

extension NodeBrowser {
    private static var maxDeletions: Int { 500_000 }

    /// The directory's node and all below it, deepest first.
    func pathsToDelete(_ directory: [UInt8]) throws -> [[UInt8]] {
        let top: [UInt8] = try nodePath(of: directory)
        var paths: [(depth: Int, path: [UInt8])] = try mayRead(top) == nil ? [] : [(0, top)]
        try visitDescendants(of: directory) { (path: [UInt8]) in
            paths.append((path.count { $0 == DataAPI.slash }, path))
            guard paths.count <= Self.maxDeletions else {
                throw AdminFailure.conflict("the console deletes trees of up to \(Self.maxDeletions) nodes")
            }
            return true
        }
        return paths.sorted { $0.depth > $1.depth }.map(\.path)
    }
}

extension AdminFailure {
    func afterDeleting(_ count: Int) -> AdminFailure {
        count == 0 ? self : .conflict("stopped after \(count) entries: \(message)")
    }
}
