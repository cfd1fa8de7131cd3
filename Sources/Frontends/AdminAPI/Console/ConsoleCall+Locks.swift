import Coordination
import Endpoints
import TextForms

extension ConsoleCall {
    private static let listSize: Int = 50

    func locks() async throws -> JSONValue {
        let apis: [DataAPI] = try DataAPI.selected(by: arguments).filter(viewer.mayUse)
        let prefix: [UInt8] = try bytes("prefix")
        let waits: LeaderWaits = apis.contains(.chubby) ? await cellWaits() : LeaderWaits()
        let found: (page: [LockTable.Lock], total: Int) = try await read { (view: any OrderedReader) in
            let locks: [LockTable.Lock] = try LockTable(
                of: apis, prefix: prefix, chubbyWaiters: waits.waiters, in: view
            ).ranked.filter {
                let name: [UInt8] = try $0.name.api.storedPrefix($0.name.path, in: view) ?? []
                let browser: any KeyBrowser = try $0.name.api.browser(for: viewer, in: view)
                if let tree: any NodeBrowser = browser as? any NodeBrowser {
                    return try tree.mayRead(name) == true
                }
                // The keys of an etcd lock are below its name.
                return try $0.name.api == .etcd
                    ? viewer.mayRead(KeyRange(key: name + [DataAPI.slash], end: name + [DataAPI.slash + 1]))
                    : browser.mayKnow(name)
            }
            return (Array(locks.prefix(Self.listSize)), locks.count)
        }
        let left: [ClientSession: Int] = await secondsLeft(
            of: found.page.flatMap { $0.holders.prefix(5).compactMap(\.session) }, waits)
        let rows: [JSONValue] = try await read { (view: any OrderedReader) in
            let listed: [LockTable.Contender] = found.page.flatMap {
                Array($0.holders.prefix(5)) + $0.waiters.prefix(5)
            }
            let authors: [Int64: ClientLabel] = try console.authors.authors(
                of: listed.compactMap(\.creation), in: view)
            func row(_ contender: LockTable.Contender) throws -> JSONValue {
                try json(of: contender, authors, in: view).merging([
                    "secondsLeft": contender.session.flatMap { left[$0] }
                ])
            }
            return try found.page.map { (lock: LockTable.Lock) -> JSONValue in
                [
                    "api": lock.name.api.rawValue, "name": JSONValue(base64: lock.name.path),
                    "holderCount": lock.holders.count,
                    "waiterCount": lock.name.api == .consul ? nil : lock.waiters.count,
                    "holders": try lock.holders.prefix(5).map(row),
                    "waiters": try lock.waiters.prefix(5).map(row),
                ]
            }
        }
        return [
            "locks": rows, "total": found.total,
            "blockers": viewer.isAdministrator || !viewer.isClusterSecured ? waits.blockers : [],
        ]
    }

    /// Consul's ACLs say who may see a session. Those of the other APIs are for administrators.
    func clientSessions() async throws -> JSONValue {
        let apis: [DataAPI] = try DataAPI.selected(by: arguments).filter {
            viewer.mayAdminister || $0 == .consul
        }
        let offset: Int = try arguments.integer("offset", in: 0...Int(Int32.max)) ?? 0
        let found: (page: [(session: ClientSession, json: JSONValue)], total: Int) = try await read {
            (view: any OrderedReader) in
            let all: [ClientSession] = try apis.flatMap { try sessions(of: $0, in: view) }
            let page: [ClientSession] = Array(all.dropFirst(offset).prefix(Self.listSize))
            return (zip(page, try json(of: page, in: view)).map { ($0, $1) }, all.count)
        }
        let hasChubby: Bool = found.page.contains { $0.session.api == .chubby }
        let left: [ClientSession: Int] = await secondsLeft(
            of: found.page.map(\.session), hasChubby ? await cellWaits() : LeaderWaits())
        return [
            "rows": found.page.map { $0.json.merging(["secondsLeft": left[$0.session]]) },
            "total": found.total, "pageSize": Self.listSize,
        ]
    }

    private func sessions(of api: DataAPI, in view: any OrderedReader) throws -> [ClientSession] {
        switch api {
        case .etcd: try KeyValueReader(view).leases().map { .etcd($0.id.rawValue) }
        case .zookeeper: try TreeReader(view).sessions().map(ClientSession.zookeeper)
        case .consul:
            try CatalogReader(view).sessions().filter { each in
                viewer.consulAllows { $0.mayRead(sessionsOf: each.session.node) }
            }.map { .consul($0.id) }
        case .chubby: try CellReader(view).sessionPrincipals().map { .chubby($0.id) }
        }
    }

    /// Empty if the leader cannot be asked.
    private func cellWaits() async -> LeaderWaits {
        guard server.mayHaveQuorum else { return LeaderWaits() }
        return (try? LeaderWaits(json: await server.perform(.cellWaits, on: server.leader())))
            ?? LeaderWaits()
    }

    /// Only the leader knows when a lease ends. Consul's sessions are left out, because their clock advances in steps.
    private func secondsLeft(of sessions: [ClientSession], _ waits: LeaderWaits) async -> [ClientSession: Int]
    {
        var left: [ClientSession: Int] = [:]
        for lease in waits.leases {
            if let id = UInt64(lease.session) { left[.chubby(id)] = lease.seconds }
        }
        guard server.mayHaveQuorum else { return left }
        let leases: [(session: ClientSession, id: LeaseID)] =
            (try? server.service.read { (view: any OrderedReader) in
                try sessions.compactMap { each in try each.lease(in: view).map { (each, $0) } }
            }) ?? []
        for (lease, answer) in zip(leases, await server.call(all: leases.map { .leaseTimeToLive($0.id) })) {
            if case .success(.leaseTimeToLive(let remaining, _)) = answer, remaining >= 0 {
                left[lease.session] = Int(remaining)
            }
        }
        return left
    }
}
