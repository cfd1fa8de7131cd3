import Coordination
import TextForms

// Synod's own snapshots list their sessions in `meta.json`. Releases before 0.5 would refuse a new kind of row, and
// HashiCorp's command line would refuse another file, but both ignore an unknown field.
extension SnapshotArchive {
    static let sessionsField: String = "Sessions"

    static func sessionList(_ sessions: [(id: UniqueID, session: CatalogSession)]) -> JSONValue {
        .list(
            sessions.map { .object(["ID": .text("\($0.id)"), "Record": .bytes($0.session.snapshotValue)]) })
    }
}

extension SnapshotArchive.Contents {
    /// Moves the locks and prepared queries in `saved` to the sessions that `meta` lists.
    init(saved: [SnapshotRow], meta: JSONValue?) throws {
        var imported = ImportedSessions()
        for listed: JSONValue in RequestFields(meta ?? .null).all(SnapshotArchive.sessionsField) {
            let fields = RequestFields(listed)
            let session = try CatalogSession(snapshotValue: Base64.decode(fields.text("Record") ?? ""))
            try imported.add(session, id: fields.text("ID") ?? "")
        }
        self.init(rows: [])
        for row: SnapshotRow in saved {
            if let key: CatalogKey = try row.heldKey(), let holder: UniqueID = key.session {
                let lock = ImportedSessions.Lock(key: row.key, value: key.value, flags: key.flags)
                if imported.add(lock, to: "\(holder)") {
                    // Acquiring the lock adds one.
                    let lockIndex: UInt64 = key.lockIndex - min(key.lockIndex, 1)
                    rows.append(
                        SnapshotRow(key: row.key, value: key.value, flags: key.flags, lockIndex: lockIndex))
                    continue
                }
                skipped["locks whose session is not in the snapshot", default: 0] += 1
            } else if let query: CatalogQuery = try row.query(), let owner: UniqueID = query.session,
                imported.add(query, to: "\(owner)")
            {
                continue
            }
            rows.append(row)
        }
        sessions = imported.entries
    }
}
