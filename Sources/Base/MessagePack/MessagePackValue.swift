/// A MessagePack value in the form that HashiCorp's Go codec uses: a struct is a map keyed by field name, and text and byte
/// arrays share one type.
package enum MessagePackValue: Equatable, Sendable {
    package struct Field: Equatable, Sendable {
        package var name: String
        package var value: MessagePackValue

        package init(_ name: String, _ value: MessagePackValue) { (self.name, self.value) = (name, value) }
    }

    case null
    case bool(Bool)
    case unsigned(UInt64)
    /// Always below zero, so that each integer has one form. `integer(_:)` chooses the case.
    case negative(Int64)
    case double(Double)
    /// A string or a byte array. An extension is decoded as its type byte followed by its data.
    case bytes([UInt8])
    case array([MessagePackValue])
    /// A key that is not a string is decoded as the empty name.
    case map([Field])

    package static func string(_ text: String) -> Self { .bytes(Array(text.utf8)) }

    package static func integer(_ number: some BinaryInteger) -> Self {
        number < 0 ? .negative(Int64(clamping: number)) : .unsigned(UInt64(clamping: number))
    }

    package static func record(_ fields: KeyValuePairs<String, MessagePackValue>) -> Self {
        .map(fields.map { Field($0.key, $0.value) })
    }

    /// The last field of that name, or `null`.
    package subscript(name: String) -> MessagePackValue { fields?.last { $0.name == name }?.value ?? .null }

    // Each of these is nil for a value of another type.

    package var bool: Bool? { if case .bool(let flag) = self { flag } else { nil } }
    package var unsigned: UInt64? { if case .unsigned(let number) = self { number } else { nil } }
    package var bytes: [UInt8]? { if case .bytes(let bytes) = self { bytes } else { nil } }
    package var array: [MessagePackValue]? { if case .array(let values) = self { values } else { nil } }
    package var fields: [Field]? { if case .map(let fields) = self { fields } else { nil } }

    /// Invalid UTF-8 becomes U+FFFD.
    package var string: String? { bytes.map { String(decoding: $0, as: UTF8.self) } }

    package var int: Int? {
        if case .negative(let number) = self { Int(number) } else { unsigned.flatMap { Int(exactly: $0) } }
    }
}
