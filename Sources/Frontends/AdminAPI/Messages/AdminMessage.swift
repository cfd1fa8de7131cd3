import FoundationEssentials
import TextForms

/// A JSON object that one process writes and another reads. Its stored properties are the object's fields.
///
/// Commands and members that are one release apart exchange these messages. Never rename or remove a property, and make
/// a new one optional. A reader ignores the fields that it does not know.
package protocol AdminMessage: Decodable, Sendable, JSONConvertible {}

extension AdminMessage {
    /// Has the fields in the order of their declaration, with null for nil. `JSONEncoder` does neither.
    package var json: JSONValue {
        .members(
            Mirror(reflecting: self).children.map { (property: Mirror.Child) in
                guard let name: String = property.label,
                    let value = property.value as? any JSONConvertible
                else { preconditionFailure("\(Self.self).\(property.label ?? "") has no form in JSON") }
                return JSONValue.Member(name: name, value: value.json)
            })
    }

    package init(json: JSONValue) throws(AdminFailure) {
        do { self = try JSONDecoder().decode(Self.self, from: Data(json.adminEncoded.utf8)) } catch {
            let path: [any CodingKey] =
                switch error as? DecodingError {
                case .keyNotFound(let key, let context): context.codingPath + [key]
                case .typeMismatch(_, let context), .valueNotFound(_, let context),
                    .dataCorrupted(let context):
                    context.codingPath
                default: []
                }
            let field: String = path.map { $0.intValue.map(String.init) ?? $0.stringValue }.joined(
                separator: ".")
            throw AdminFailure(
                status: 502,
                "the field \"\(field)\" of the member's response is missing or invalid; use releases that are at most one apart"
            )
        }
    }
}

extension JSONConvertible where Self: RawRepresentable<String> {
    package var json: JSONValue { .text(rawValue) }
}
