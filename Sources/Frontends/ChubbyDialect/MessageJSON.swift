import ProtobufWire
import TextForms

// Messages as JSON, by the mapping of proto3: numbers of 64 bits as strings, bytes in base 64, defaults left out.
extension CodedMessage {
    package var json: String {
        var (message, writer) = (self, JSONFieldWriter())
        message.fields(&writer)
        return JSONText.object(writer.members)
    }

    /// An empty text is an empty message.
    package init(json: String) throws(MalformedMessage) {
        var reader = FormReader(json)
        let form: Form?
        do { form = try reader.form() } catch {
            throw MalformedMessage(
                "the request body is not valid JSON:  \((error as? FormError)?.message ?? "\(error)")")
        }
        reader.skipBlanks()
        guard reader.isAtEnd else {
            throw MalformedMessage("the request body is not valid JSON:  something follows the first value")
        }
        try self.init(form ?? .map([]), named: "the body")
    }

    /// A name that the message does not have is refused: a misspelt `generation` would write without comparing.
    fileprivate init(_ form: Form, named name: String) throws(MalformedMessage) {
        guard case .map(let parts) = form else { throw MalformedMessage("\(name) must be an object") }
        var reader = JSONFieldReader()
        for place in stride(from: 0, to: parts.count, by: 2) {
            reader.members.append((parts[place].text ?? "", parts[place + 1]))
        }
        self.init()
        fields(&reader)
        if let failure = reader.failure { throw failure }
        if let unknown = reader.members.first {
            throw MalformedMessage("\(name) has no field \"\(unknown.name.prefix(100))\"")
        }
    }
}

private func snakeCase(_ name: String) -> String {
    name.reduce(into: "") { $0 += $1.isUppercase ? "_" + $1.lowercased() : String($1) }
}

extension CodedEnumeration {
    fileprivate var jsonName: String { snakeCase("\(self)").uppercased() }
}

private struct JSONFieldWriter: FieldCoder {
    var members: [(name: String, value: String)] = []

    private mutating func add(_ name: StaticString, _ value: @autoclosure () -> String, if isSet: Bool) {
        if isSet { members.append(("\(name)", value())) }
    }

    mutating func code(_: Int, _ name: StaticString, _ value: inout UInt64) {
        add(name, "\"\(value)\"", if: value != 0)
    }
    mutating func code(_: Int, _ name: StaticString, _ value: inout Int64) {
        add(name, "\"\(value)\"", if: value != 0)
    }
    mutating func code(_: Int, _ name: StaticString, _ value: inout Bool) { add(name, "true", if: value) }
    mutating func code(_: Int, _ name: StaticString, _ value: inout String) {
        add(name, JSONText.string(value), if: !value.isEmpty)
    }

    mutating func code(_: Int, _ name: StaticString, _ value: inout [UInt8]) {
        add(name, "\"" + String(decoding: Base64.encode(value), as: UTF8.self) + "\"", if: !value.isEmpty)
    }

    /// Also the default, as a reader of notices would not expect a kind to be missing.
    mutating func code<Value: CodedEnumeration>(_: Int, _ name: StaticString, _ value: inout Value) {
        add(name, "\"\(value.jsonName)\"", if: true)
    }

    mutating func code<Value: CodedMessage>(_: Int, _ name: StaticString, _ value: inout Value?) {
        if let value { add(name, value.json, if: true) }
    }

    mutating func code<Value: CodedMessage>(_: Int, _ name: StaticString, _ values: inout [Value]) {
        add(name, JSONText.array(values.map(\.json)), if: !values.isEmpty)
    }
}

private struct JSONFieldReader: FieldCoder {
    /// Those that no field has taken yet.
    var members: [(name: String, form: Form)] = []
    var failure: MalformedMessage?

    private mutating func take(_ name: StaticString) -> Form? {
        guard !members.isEmpty else { return nil }
        let names = ["\(name)", snakeCase("\(name)")]
        let form = members.last { names.contains($0.name) }?.form
        members.removeAll { names.contains($0.name) }
        return form == Form.none ? nil : form
    }

    private mutating func read<Value>(
        _ name: StaticString, into value: inout Value, as kind: String, _ parse: (String) -> Value?
    ) {
        guard let form = take(name) else { return }
        switch form {
        case .word(let text), .quoted(let text):
            if let parsed = parse(text) {
                value = parsed
                return
            }
        default: break
        }
        failure = MalformedMessage("\(name) must be \(kind)")
    }

    mutating func code(_: Int, _ name: StaticString, _ value: inout UInt64) {
        read(name, into: &value, as: "a non-negative integer") { UInt64($0) }
    }

    mutating func code(_: Int, _ name: StaticString, _ value: inout Int64) {
        read(name, into: &value, as: "an integer") { Int64($0) }
    }
    mutating func code(_: Int, _ name: StaticString, _ value: inout Bool) {
        read(name, into: &value, as: "true or false") { Bool($0) }
    }
    mutating func code(_: Int, _ name: StaticString, _ value: inout String) {
        read(name, into: &value, as: "a string") { $0 }
    }

    mutating func code(_: Int, _ name: StaticString, _ value: inout [UInt8]) {
        read(name, into: &value, as: "a base64 string") { try? Base64.decode($0) }
    }

    mutating func code<Value: CodedEnumeration>(_: Int, _ name: StaticString, _ value: inout Value) {
        read(name, into: &value, as: "one of " + Value.allCases.map(\.jsonName).joined(separator: ", ")) {
            text in
            Value.allCases.first { $0.jsonName == text || "\($0.rawValue)" == text }
        }
    }

    mutating func code<Value: CodedMessage>(_: Int, _ name: StaticString, _ value: inout Value?) {
        guard let form = take(name) else { return }
        do { value = try Value(form, named: "\(name)") } catch { failure = error }
    }

    mutating func code<Value: CodedMessage>(_: Int, _ name: StaticString, _ values: inout [Value]) {
        guard let form = take(name) else { return }
        guard case .list(let parts) = form else {
            failure = MalformedMessage("\(name) must be an array")
            return
        }
        do throws(MalformedMessage) {
            for part in parts { values.append(try Value(part, named: "\(name)")) }
        } catch { failure = error }
    }
}
