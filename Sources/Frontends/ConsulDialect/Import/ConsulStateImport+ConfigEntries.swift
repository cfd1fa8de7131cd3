import Coordination
import TextForms

extension ConsulStateImport {
    /// The record is a byte array with two values: the kind, and the request that would write the entry.
    mutating func addConfigEntry(_ record: JSONValue) throws(ConsulFault) {
        var reader = MessagePackReader(record.rawBytes)
        let kind = String(decoding: try reader.nextValue().rawBytes, as: UTF8.self)
        var entry: JSONValue = try reader.nextValue()["Entry"] ?? .null
        // Some kinds, such as proxy-defaults, are encoded once more.
        if !entry.rawBytes.isEmpty {
            reader = MessagePackReader(entry.rawBytes)
            entry = try reader.nextValue()
        }
        guard ConfigEntryHandler.kinds.contains(kind),
            case .members(let members) = Self.inAPIForm(entry.withBytesAsText)
        else { return skip("configuration entries of unknown kinds") }
        // A kind that has only one entry stores no name.
        let name: String = try RequestFields(.members(members)).text("Name") ?? kind
        rows.append(
            SnapshotRow(ConfigEntryHandler.configEntry(kind, name, members.filter { $0.name != "Hash" })))
    }

    /// Converts one field of a record.
    static func inAPIForm(_ field: String, of record: JSONValue) -> JSONValue {
        guard case .members(let members) = record else { return record }
        return .members(
            members.map { $0.name == field ? .init(name: field, value: inAPIForm($0.value)) : $0 })
    }

    /// A snapshot has every field of a structure, and durations in nanoseconds. The API omits empty fields, and writes
    /// durations as text. Maps with the user's own keys stay as they are.
    static func inAPIForm(_ value: JSONValue) -> JSONValue {
        if case .list(let elements) = value { return .list(elements.map(inAPIForm)) }
        guard case .members(let members) = value else { return value }
        let empty: [JSONValue] = [.null, .text(""), .number(0), .flag(false)]
        return .members(
            members.filter { !empty.contains($0.value) }.map {
                (member: JSONValue.Member) -> JSONValue.Member in
                if ["Config", "Meta", "Header"].contains(member.name) { return member }
                guard ["Timeout", "Interval", "After", "TTL"].contains(where: member.name.hasSuffix),
                    case .number(let digits) = member.value, let nanoseconds = Int64(digits)
                else { return JSONValue.Member(name: member.name, value: inAPIForm(member.value)) }
                return JSONValue.Member(name: member.name, value: .text(GoDuration.text(nanoseconds)))
            })
    }
}
