/// A message that lists its fields once, for writing and for reading, as bytes and as JSON.
package protocol CodedMessage: Hashable, Sendable {
    init()
    /// Hands each field to the coder, with its number and its name in JSON.
    mutating func fields(_ coder: inout some FieldCoder)
}

/// The case with the raw value 0 is the default. Its name in JSON is that of the case, as `UPPER_SNAKE_CASE`.
package protocol CodedEnumeration: RawRepresentable<UInt64>, CaseIterable, Sendable {}

package protocol FieldCoder {
    mutating func code(_ number: Int, _ name: StaticString, _ value: inout UInt64)
    mutating func code(_ number: Int, _ name: StaticString, _ value: inout Int64)
    mutating func code(_ number: Int, _ name: StaticString, _ value: inout Bool)
    mutating func code(_ number: Int, _ name: StaticString, _ value: inout String)
    mutating func code(_ number: Int, _ name: StaticString, _ value: inout [UInt8])
    mutating func code<Value: CodedEnumeration>(_ number: Int, _ name: StaticString, _ value: inout Value)
    mutating func code<Value: CodedMessage>(_ number: Int, _ name: StaticString, _ value: inout Value?)
    mutating func code<Value: CodedMessage>(_ number: Int, _ name: StaticString, _ values: inout [Value])
}

extension FieldCoder {
    /// A message whose absence means the same as its defaults.
    package mutating func code<Value: CodedMessage>(_ number: Int, _ name: StaticString, _ value: inout Value)
    {
        var present: Value? = value == Value() ? nil : value
        code(number, name, &present)
        value = present ?? Value()
    }
}

extension CodedMessage {
    package var encoded: [UInt8] {
        var (message, encoder) = (self, FieldEncoder())
        message.fields(&encoder)
        return encoder.writer.bytes
    }

    /// Unknown fields are passed over.
    package init(decoding bytes: ArraySlice<UInt8>) throws(MalformedMessage) {
        var (reader, decoder) = (ProtobufReader(bytes), FieldDecoder())
        while let field = try reader.next() { decoder.found.append(field) }
        self.init()
        fields(&decoder)
        if let failure = decoder.failure { throw failure }
    }
}

private struct FieldEncoder: FieldCoder {
    var writer = ProtobufWriter()

    mutating func code(_ number: Int, _: StaticString, _ value: inout UInt64) {
        writer.write(value, as: number)
    }
    mutating func code(_ number: Int, _: StaticString, _ value: inout Int64) {
        writer.write(value, as: number)
    }
    mutating func code(_ number: Int, _: StaticString, _ value: inout Bool) {
        writer.write(value, as: number)
    }
    mutating func code(_ number: Int, _: StaticString, _ value: inout [UInt8]) {
        writer.write(value, as: number)
    }

    mutating func code(_ number: Int, _: StaticString, _ value: inout String) {
        if !value.isEmpty { writer.write(value, as: number) }
    }

    mutating func code<Value: CodedEnumeration>(_ number: Int, _: StaticString, _ value: inout Value) {
        writer.write(value.rawValue, as: number)
    }

    mutating func code<Value: CodedMessage>(_ number: Int, _: StaticString, _ value: inout Value?) {
        if let value { writer.write(value.encoded, as: number, always: true) }
    }

    mutating func code<Value: CodedMessage>(_ number: Int, _: StaticString, _ values: inout [Value]) {
        for value in values { writer.write(value.encoded, as: number, always: true) }
    }
}

private struct FieldDecoder: FieldCoder {
    var found: [ProtobufReader.Field] = []
    var failure: MalformedMessage?

    private subscript(number: Int) -> ProtobufReader.Field? { found.last { $0.number == number } }

    func code(_ number: Int, _: StaticString, _ value: inout UInt64) { value = self[number]?.unsigned ?? 0 }
    func code(_ number: Int, _: StaticString, _ value: inout Int64) { value = self[number]?.signed ?? 0 }
    func code(_ number: Int, _: StaticString, _ value: inout Bool) { value = self[number]?.isSet ?? false }
    func code(_ number: Int, _: StaticString, _ value: inout [UInt8]) { value = self[number]?.bytes ?? [] }

    mutating func code(_ number: Int, _ name: StaticString, _ value: inout String) {
        guard let field = self[number] else { return }
        value = field.text
        if !value.utf8.elementsEqual(field.contents) { failure = MalformedMessage("\(name) is not UTF-8") }
    }

    mutating func code<Value: CodedEnumeration>(_ number: Int, _ name: StaticString, _ value: inout Value) {
        guard let raw = self[number]?.unsigned else { return }
        if let known = Value(rawValue: raw) {
            value = known
        } else {
            failure = MalformedMessage("\(name) cannot be \(raw)")
        }
    }

    mutating func code<Value: CodedMessage>(_ number: Int, _: StaticString, _ value: inout Value?) {
        do {
            value = try self[number].map { (field) throws(MalformedMessage) in
                try Value(decoding: field.contents)
            }
        } catch {
            failure = error
        }
    }

    mutating func code<Value: CodedMessage>(_ number: Int, _: StaticString, _ values: inout [Value]) {
        for field in found where field.number == number {
            do { values.append(try Value(decoding: field.contents)) } catch { failure = error }
        }
    }
}
