import Coordination

/// The sessions in a snapshot, with their locks and prepared queries.
///
/// A restore ends all sessions, so commands create them again within the same log entry; see `SessionRestore`.
struct ImportedSessions: Sendable {
    struct Lock: Sendable {
        let key: [UInt8]
        let value: [UInt8]
        let flags: UInt64

        fileprivate func command(_ condition: KeyOperation.Condition) -> CatalogCommand {
            .key(.put(key, value: value, flags: flags, condition), fence: nil)
        }
    }

    struct Entry: Sendable {
        let id: UniqueID
        let session: CatalogSession
        var locks: [Lock] = []
        var queries: [CatalogQuery] = []

        /// The commands that follow the restore.
        var creation: [CatalogCommand] {
            [.createSession(id, session)] + locks.map { $0.command(.acquired(by: id)) }
                + queries.map { .setQuery($0, isNew: true) }
        }
    }

    private(set) var entries: [Entry] = []
    private var positions: [UniqueID: Int] = [:]

    /// Consul writes sessions before the keys and queries that refer to them.
    mutating func add(_ fields: RequestFields) throws(ConsulFault) {
        try add(CatalogSession(snapshot: fields), id: fields.text("ID") ?? "")
    }

    mutating func add(_ session: CatalogSession, id: String) throws(ConsulFault) {
        guard let id = UniqueID(id), positions[id] == nil else {
            throw ConsulFault("the session has no valid and unique ID")
        }
        positions[id] = entries.count
        entries.append(Entry(id: id, session: session))
    }

    /// Returns false if the snapshot has no such session.
    mutating func add(_ lock: Lock, to session: String) -> Bool {
        guard let position: Int = UniqueID(session).flatMap({ positions[$0] }) else { return false }
        entries[position].locks.append(lock)
        return true
    }

    /// Returns false if the snapshot has no such session.
    mutating func add(_ query: CatalogQuery, to session: String) -> Bool {
        guard let position: Int = UniqueID(session).flatMap({ positions[$0] }) else { return false }
        var query: CatalogQuery = query
        query.session = entries[position].id
        entries[position].queries.append(query)
        return true
    }
}
