import TextForms

// Swift code reads a response of the admin API as an `AdminMessage`. Literals are for what only the web console or a
// script reads.
extension JSONValue {
    /// Nil if the bytes are not JSON.
    package init?(decoding bytes: [UInt8]) {
        guard let value: JSONValue = try? JSONReader.value(in: bytes) else { return nil }
        self = value
    }

    /// A key of any API. If it is not UTF-8, its bytes above 0x7F are written as `\xNN`.
    package static func text(ofKey bytes: [UInt8]) -> String {
        String(validating: bytes, as: UTF8.self)
            ?? bytes.map { $0 < 0x80 ? String(UnicodeScalar($0)) : "\\x" + String($0, radix: 16) }.joined()
    }

    package init(key bytes: [UInt8]) { self = .text(Self.text(ofKey: bytes)) }

    /// Compact JSON with the escapes of `JSONText`. `encoded()` has Go's, which also replace `>` and `&`.
    package var adminEncoded: String {
        switch self {
        case .null: "null"
        case .flag(let value): "\(value)"
        case .number(let digits): digits
        case .text(let value): JSONText.string(value)
        case .bytes(let bytes): JSONValue(base64: bytes).adminEncoded
        case .list(let values): JSONText.array(values.map(\.adminEncoded))
        case .members(let members): JSONText.object(members.map { ($0.name, $0.value.adminEncoded) })
        }
    }

    /// The first field with exactly this name. Null if this is not an object or lacks the field.
    package subscript(field name: String) -> JSONValue { fields.first { $0.name == name }?.value ?? .null }

    package var integer: Int? { if case .number(let digits) = self { Int(digits) } else { nil } }
    package var text: String? { if case .text(let value) = self { value } else { nil } }
    package var list: [JSONValue] { if case .list(let values) = self { values } else { [] } }
    var fields: [Member] { if case .members(let members) = self { members } else { [] } }
    package var isTrue: Bool { self == .flag(true) }
}

/// A value that can stand in a dictionary literal of `JSONValue`. It is public because that initializer must be.
public protocol JSONConvertible {
    var json: JSONValue { get }
}

extension JSONValue: ExpressibleByDictionaryLiteral, JSONConvertible {
    public init(dictionaryLiteral fields: (String, any JSONConvertible)...) {
        self = .members(fields.map { Member(name: $0.0, value: $0.1.json) })
    }

    public var json: JSONValue { self }
}

extension String: JSONConvertible {
    public var json: JSONValue { .text(self) }
}

extension Bool: JSONConvertible {
    public var json: JSONValue { .flag(self) }
}

extension Int: JSONConvertible {
    public var json: JSONValue { .number(self) }
}

extension Optional: JSONConvertible where Wrapped: JSONConvertible {
    public var json: JSONValue { self?.json ?? .null }
}

extension Array: JSONConvertible where Element: JSONConvertible {
    public var json: JSONValue { .list(map(\.json)) }
}
