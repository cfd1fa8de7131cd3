import Coordination
import Endpoints
import TextForms

// Names the clients behind sessions. Consul and Chubby store a name. For etcd and ZooKeeper, the change journal tells who
// has created the session's keys.
extension ConsoleCall {
    private static let maxIdentifierBytes: Int = 100

    func json(of sessions: [ClientSession], in view: any OrderedReader) throws -> [JSONValue] {
        let revisions: [Int64?] = try sessions.map { try $0.revisionOfOwnWrite(in: view) }
        let authors: [Int64: ClientLabel] = try console.authors.authors(
            of: revisions.compactMap { $0 }, in: view)
        return try zip(sessions, revisions).map { (session: ClientSession, revision: Int64?) -> JSONValue in
            let fields: JSONValue = [
                "name": session.name, "client": try session.storedClient(in: view),
                "timeoutSeconds": try session.timeoutSeconds(in: view),
            ]
            return fields.merging(json(of: session, author: revision.flatMap { authors[$0] }))
        }
    }

    func json(of contender: LockTable.Contender, _ authors: [Int64: ClientLabel], in view: any OrderedReader)
        throws -> JSONValue
    {
        let fields: JSONValue = [
            "owner": contender.session?.name ?? (viewer.mayAdminister ? contender.owner : nil),
            "isShared": contender.isShared, "fencingToken": contender.isHolder ? contender.token : nil,
        ]
        guard let session: ClientSession = contender.session else { return fields }
        var client: String? = try viewer.mayAdminister ? session.storedClient(in: view) : nil
        // The usual recipes store a host name or a candidate's ID in the key.
        if let key: [UInt8] = contender.key,
            let value: [UInt8] = try? session.api.browser(for: viewer, in: view).entry(key)?.value,
            value.count <= Self.maxIdentifierBytes
        {
            client = String(validating: value, as: UTF8.self)
        }
        return fields.merging(["client": client]).merging(
            json(of: session, author: contender.creation.flatMap { authors[$0] }))
    }

    private func json(of session: ClientSession, author: ClientLabel?) -> JSONValue {
        [
            "api": session.api.rawValue, "id": session.id, "principal": author?.principal,
            "address": viewer.mayAdminister ? author?.address : nil,
            "isEnding": server.traffic.endingSessions.contains(session),
        ]
    }
}

extension LockTable.Contender {
    /// The revision at which it joined the queue of an etcd or ZooKeeper lock.
    var creation: Int64? { key == nil ? nil : token.map { Int64($0) } }
}

extension ClientSession {
    func lease(in view: any OrderedReader) throws -> LeaseID? {
        switch self {
        case .etcd(let id): LeaseID(id)
        case .zookeeper(let id): try TreeReader(view).session(id)?.lease
        case .consul, .chubby: nil
        }
    }

    func consulRecord(in view: any OrderedReader) throws -> CatalogSession? {
        if case .consul(let id) = self { try CatalogReader(view).session(id) } else { nil }
    }

    fileprivate func timeoutSeconds(in view: any OrderedReader) throws -> Int? {
        guard let session: CatalogSession = try consulRecord(in: view) else {
            return try lease(in: view).flatMap(LedgerReader(view).span).map { Int($0.wholeSeconds) }
        }
        return GoDuration.nanoseconds(session.ttl).flatMap { $0 > 0 ? Int($0 / 1_000_000_000) : nil }
    }

    fileprivate func storedClient(in view: any OrderedReader) throws -> String? {
        if case .chubby(let id) = self { return try CellReader(view).principal(of: id) }
        return try consulRecord(in: view).map {
            $0.name.isEmpty ? $0.node : "\($0.name.prefix(200)) on \($0.node)"
        }
    }

    fileprivate func revisionOfOwnWrite(in view: any OrderedReader) throws -> Int64? {
        guard api == .etcd || api == .zookeeper, let key: [UInt8] = try keys(in: view).first else {
            return nil
        }
        if api == .zookeeper {
            return try TreeReader(view).node(at: key, withData: false)?.stat.createRevision
        }
        // A key that was written again may have been created under another lease.
        return try KeyValueReader(view).current(key).flatMap { $0.version == 1 ? $0.createRevision : nil }
    }
}
