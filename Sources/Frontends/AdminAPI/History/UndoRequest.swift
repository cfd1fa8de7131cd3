import Coordination
import TextForms

/// The parameters of an undo, for one API.
struct UndoRequest: Sendable {
    let api: DataAPI
    /// A prefix, or with `isExactKey` a key, as the API's clients spell it.
    let name: [UInt8]
    /// The one to return to.
    let revision: Int64
    /// How many keys the response lists.
    let limit: Int
    let client: ClientLabel
    var isExactKey: Bool = false
    /// Selects only what the revision after `revision` has changed.
    var isSingleRevision: Bool = false
    /// The revision stands for a time, which only the change journal can tell.
    var isFromTime: Bool = false
    var previewedRevision: Int64 = .max
    /// `previewedRevision` is the end of a period that the caller has chosen.
    var isBounded: Bool = false
    var restoresOnlyDeleted: Bool = false
    /// Whose permissions apply. Nil for an administrator.
    var viewer: Viewer?

    /// Nil if no key of the API can be concerned.
    func plan(in view: any OrderedReader) throws -> UndoPlan? {
        guard let stored: [UInt8] = try api.storedPrefix(name, in: view) else { return nil }
        var request = UndoPlan.Request(prefix: stored, revision: revision)
        (request.previewedRevision, request.restoresOnlyDeleted) = (previewedRevision, restoresOnlyDeleted)
        (request.isExactKey, request.isSingleRevision, request.caller) = (
            isExactKey, isSingleRevision, viewer
        )
        let current: Int64 = try LedgerReader(view).revision()
        let named: Int64 = revision + (isSingleRevision ? 1 : 0)
        if !isFromTime, let gap = try SkippedRevisions(from: view).gap(containing: named) {
            throw AdminFailure.conflict(
                "undo cannot use revision \(named), because a recovery has skipped the revisions between \(gap.before) and "
                    + "\(gap.after). Use revision \(gap.before) for the data as it was recovered")
        }
        guard named > current else { return try plan(request, in: view) }
        throw AdminFailure.invalid("revision \(named) is in the future; the current revision is \(current)")
    }

    private func plan(_ request: UndoPlan.Request, in view: any OrderedReader) throws -> UndoPlan? {
        let coverage: JournalReader.Coverage = try JournalReader(view).coverage(of: [api.space])
        let since: String = coverage.unixMilliseconds.map { " (\(utcTime($0)))" } ?? ""
        var limitation: String =
            "this member's change history of \(api.rawValue) starts at revision \(coverage.after)\(since)"
        if !isFromTime || coverage.after <= revision {
            do { return try UndoPlan(request, of: api.space, in: view) } catch UndoPlan.Failure.historyStarts(
                let start)
            {
                if api == .etcd { limitation = "etcd's history is compacted up to revision \(start)" }
            }
        }
        // Others must not learn whether keys that they cannot read have changed.
        guard try viewer?.mayAdminister == false || mayHaveChanged(request.prefix, in: view) else {
            return nil
        }
        throw AdminFailure.conflict(
            "\(limitation), so undo cannot return to \(isFromTime ? "that time" : "revision \(revision)"). Restore a backup into "
                + "another cluster, and copy the data from there")
    }

    private func mayHaveChanged(_ stored: [UInt8], in view: any OrderedReader) throws -> Bool {
        guard api == .etcd else { return try StorageUsage.markedAccountsInUse(in: view).contains(api.space) }
        let journal = JournalReader(view)
        var isPossible: Bool = try journal.coverage(of: [api.space]).after > revision
        guard !isPossible else { return true }
        try journal.visit(after: revision) {
            if $0.space == api.space, $0.key.starts(with: stored) { isPossible = true }
        }
        return isPossible
    }
}

// An undo of Chubby nodes travels to the leader.
extension UndoRequest: Equatable {
    static func == (left: UndoRequest, right: UndoRequest) -> Bool {
        left.json.adminEncoded == right.json.adminEncoded
    }

    var json: JSONValue {
        [
            "api": api.rawValue, "prefix": String(decoding: name, as: UTF8.self), "revision": Int(revision),
            "previewed": Int(previewedRevision), "deletedOnly": restoresOnlyDeleted, "limit": limit,
            "address": client.address, "principal": client.principal, "exactKey": isExactKey,
            "singleRevision": isSingleRevision, "restricted": viewer != nil,
        ]
    }

    init?(_ json: JSONValue) {
        guard let api: DataAPI = json[field: "api"].text.flatMap(DataAPI.init),
            let prefix: String = json[field: "prefix"].text,
            let revision: Int = json[field: "revision"].integer, (1..<Int.max).contains(revision),
            let previewed: Int = json[field: "previewed"].integer,
            let limit: Int = json[field: "limit"].integer, limit > 0
        else { return nil }
        let client = ClientLabel(
            address: json[field: "address"].text ?? "", principal: (json[field: "principal"].text ?? "").utf8)
        self.init(api: api, name: Array(prefix.utf8), revision: Int64(revision), limit: limit, client: client)
        (previewedRevision, restoresOnlyDeleted) = (Int64(previewed), json[field: "deletedOnly"].isTrue)
        (isExactKey, isSingleRevision) = (
            json[field: "exactKey"].isTrue, json[field: "singleRevision"].isTrue
        )
        // A viewer who is no administrator reaches Chubby only while no API is secured, and has no principal there.
        if json[field: "restricted"].isTrue {
            viewer = Viewer(account: nil, origin: client, isClusterSecured: false)
        }
    }
}

extension Viewer: KeyValueUndoCaller, TreeUndoCaller, CatalogUndoCaller, CellUndoCaller {
    func mayRead(consulKey key: [UInt8]) -> Bool {
        consulAllows { $0.mayRead(key: key) && $0.mayList(key: key) }
    }
    func mayWrite(consulKey key: [UInt8]) -> Bool { consulAllows { $0.mayWrite(key: key) } }
}
