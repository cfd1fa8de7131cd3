import Coordination
import TextForms

/// A change in the journal, under the name that its API's clients use.
struct RecordedChange: Sendable {
    let revision: Int64
    let api: DataAPI
    /// `key`, or `node` or `service` for Consul's catalog.
    let kind: String
    let name: [UInt8]
    let isDeletion: Bool
    let origin: ChangeOrigin

    /// - Parameter cell: what precedes the path of a Chubby node, as in `/ls/local`.
    init?(_ entry: JournalEntry, cell: [UInt8], maxNameBytes: Int = 4096) {
        guard let api: DataAPI = DataAPI.allCases.first(where: { $0.space == entry.space }) else {
            return nil
        }
        (revision, self.api, isDeletion, origin) = (entry.revision, api, entry.isDeletion, entry.origin)
        name = (api == .chubby ? cell : []) + Self.storedName(of: entry).prefix(maxNameBytes)
        kind = api == .consul ? entry.key.first.flatMap(CatalogKind.init).map { "\($0)" } ?? "key" : "key"
    }

    /// For Chubby, the path within the cell.
    static func storedName(of entry: JournalEntry) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: entry.key.dropFirst(entry.space == .catalog ? 1 : 0))
    }

    func row(count: Int) -> AdminHistory.Change {
        AdminHistory.Change(
            time: utcTime(origin.unixMilliseconds), revision: Int(revision), api: api.rawValue,
            action: action, kind: kind,
            key: JSONValue.text(ofKey: name), principal: principal, address: origin.client?.address,
            count: count)
    }

    /// For the audit file. It has a line for every write, so it avoids the cost of reflection in `AdminMessage`.
    var fields: [JSONValue.Member] {
        let object: JSONValue = [
            "time": utcTime(origin.unixMilliseconds), "revision": Int(revision), "api": api.rawValue,
            "action": action, "kind": kind, "key": JSONValue(key: name), "principal": principal,
            "address": origin.client?.address,
        ]
        return object.fields
    }

    private var action: String { isDeletion ? "delete" : "put" }
    private var principal: String? { origin.client.flatMap { $0.principal.isEmpty ? nil : $0.principal } }
}

/// RFC 3339 in UTC, with milliseconds.
package func utcTime(_ unixMilliseconds: Int64) -> String {
    let time = Int(min(max(unixMilliseconds, 0), 253_402_300_799_999))
    return UTCTime(unixSeconds: time / 1000).rfc3339(fraction: time % 1000, digits: 3)
}
