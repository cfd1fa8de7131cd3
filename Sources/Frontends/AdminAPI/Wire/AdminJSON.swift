import TextForms

/// A JSON value of the admin API. Objects keep the order of their fields.
///
/// Swift code reads a response as an `AdminMessage`. Literals are for what only the web console or a script reads.
package enum AdminJSON: Equatable, Sendable {
    package struct Field: Equatable, Sendable {
        let name: String
        let value: AdminJSON
    }

    case null
    case bool(Bool)
    case integer(Int)
    case text(String)
    case list([AdminJSON])
    case object([Field])

    /// Nil if the bytes are not JSON.
    package init?(decoding bytes: [UInt8]) {
        var reader = FormReader(String(decoding: bytes, as: UTF8.self))
        guard let form: Form = try? reader.form() else { return nil }
        self.init(form)
    }

    private init(_ form: Form) {
        switch form {
        case .none: self = .null
        case .word(let word): self = Bool(word).map(Self.bool) ?? Int(word).map(Self.integer) ?? .text(word)
        case .quoted(let text): self = .text(text)
        case .list(let parts): self = .list(parts.map { AdminJSON($0) })
        case .map(let parts):
            self = .object(
                stride(from: 0, to: parts.count - 1, by: 2).map {
                    Field(name: parts[$0].text ?? "", value: AdminJSON(parts[$0 + 1]))
                })
        }
    }

    /// A key of any API. If it is not UTF-8, its bytes above 0x7F are written as `\xNN`.
    package static func text(ofKey bytes: [UInt8]) -> String {
        String(validating: bytes, as: UTF8.self)
            ?? bytes.map { $0 < 0x80 ? String(UnicodeScalar($0)) : "\\x" + String($0, radix: 16) }.joined()
    }

    package init(key bytes: [UInt8]) { self = .text(Self.text(ofKey: bytes)) }

    package var encoded: String {
        switch self {
        case .null: "null"
        case .bool(let value): "\(value)"
        case .integer(let value): "\(value)"
        case .text(let value): JSONText.string(value)
        case .list(let values): JSONText.array(values.map(\.encoded))
        case .object(let fields): JSONText.object(fields.map { ($0.name, $0.value.encoded) })
        }
    }

    /// Null if this is not an object or lacks the field.
    package subscript(name: String) -> AdminJSON {
        guard case .object(let fields) = self else { return .null }
        return fields.first { $0.name == name }?.value ?? .null
    }

    package var integer: Int? { if case .integer(let value) = self { value } else { nil } }
    package var text: String? { if case .text(let value) = self { value } else { nil } }
    package var list: [AdminJSON] { if case .list(let values) = self { values } else { [] } }
    var fields: [Field] { if case .object(let fields) = self { fields } else { [] } }
    package var isTrue: Bool { self == .bool(true) }
}

/// A value that can stand in a dictionary literal of `AdminJSON`.
package protocol AdminJSONConvertible {
    var json: AdminJSON { get }
}

extension AdminJSON: ExpressibleByDictionaryLiteral, AdminJSONConvertible {
    package init(dictionaryLiteral fields: (String, any AdminJSONConvertible)...) {
        self = .object(fields.map { Field(name: $0.0, value: $0.1.json) })
    }

    package var json: AdminJSON { self }
}

extension String: AdminJSONConvertible {
    package var json: AdminJSON { .text(self) }
}

extension Bool: AdminJSONConvertible {
    package var json: AdminJSON { .bool(self) }
}

extension Int: AdminJSONConvertible {
    package var json: AdminJSON { .integer(self) }
}

extension Optional: AdminJSONConvertible where Wrapped: AdminJSONConvertible {
    package var json: AdminJSON { self?.json ?? .null }
}

extension Array: AdminJSONConvertible where Element: AdminJSONConvertible {
    package var json: AdminJSON { .list(map(\.json)) }
}
