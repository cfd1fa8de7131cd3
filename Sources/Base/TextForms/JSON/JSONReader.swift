/// Reads JSON (RFC 8259). What is wrong it says in the words of Go's decoder, which clients have seen.
public struct JSONReader {
    public struct Fault: Error, CustomStringConvertible {
        public let description: String
        static let unexpectedEnd = Fault(description: "unexpected EOF")
    }

    private static let deepest = 100

    private let bytes: [UInt8]
    private var place = 0
    private var allowsTrailingCommas: Bool = false

    /// The one value that the bytes are. Whatever follows it is not looked at, as clients may end a line.
    public static func value(in bytes: [UInt8], allowsTrailingCommas: Bool = false) throws(Fault)
        -> JSONValue
    {
        var reader = JSONReader(bytes: bytes)
        reader.allowsTrailingCommas = allowsTrailingCommas
        reader.skipBlanks()
        guard reader.place < bytes.count else { throw Fault(description: "EOF") }
        return try reader.value(depth: 0)
    }

    private init(bytes: [UInt8]) { self.bytes = bytes }

    private mutating func skipBlanks() {
        while place < bytes.count, [0x20, 0x09, 0x0A, 0x0D].contains(bytes[place]) { place += 1 }
    }

    private func fault(_ what: String) -> Fault {
        guard place < bytes.count else { return .unexpectedEnd }
        let character = Character(UnicodeScalar(bytes[place]))
        return Fault(description: "invalid character '\(character)' \(what)")
    }

    private mutating func value(depth: Int) throws(Fault) -> JSONValue {
        guard depth < Self.deepest else { throw Fault(description: "exceeded max depth") }
        skipBlanks()
        guard place < bytes.count else { throw .unexpectedEnd }
        switch bytes[place] {
        case UInt8(ascii: "{"): return .members(try members(depth))
        case UInt8(ascii: "["): return .list(try elements(depth))
        case UInt8(ascii: "\""): return .text(try text())
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): return .number(try number())
        default:
            for (word, value) in [("true", JSONValue.flag(true)), ("false", .flag(false)), ("null", .null)]
            where bytes[place...].starts(with: word.utf8) {
                place += word.utf8.count
                return value
            }
            throw fault("looking for beginning of value")
        }
    }

    private mutating func take(_ byte: Unicode.Scalar) -> Bool {
        skipBlanks()
        guard place < bytes.count, bytes[place] == UInt8(ascii: byte) else { return false }
        place += 1
        return true
    }

    private mutating func elements(_ depth: Int) throws(Fault) -> [JSONValue] {
        place += 1
        var elements: [JSONValue] = []
        guard !take("]") else { return elements }
        while true {
            elements.append(try value(depth: depth + 1))
            if take("]") { return elements }
            guard take(",") else { throw fault("after array element") }
            if allowsTrailingCommas, take("]") { return elements }
        }
    }

    private mutating func members(_ depth: Int) throws(Fault) -> [JSONValue.Member] {
        place += 1
        var members: [JSONValue.Member] = []
        guard !take("}") else { return members }
        while true {
            skipBlanks()
            guard place < bytes.count, bytes[place] == UInt8(ascii: "\"") else {
                throw fault("looking for beginning of object key string")
            }
            let name = try text()
            guard take(":") else { throw fault("after object key") }
            members.append(JSONValue.Member(name: name, value: try value(depth: depth + 1)))
            if take("}") { return members }
            guard take(",") else { throw fault("after object key:value pair") }
            if allowsTrailingCommas, take("}") { return members }
        }
    }

    private mutating func number() throws(Fault) -> String {
        let start = place
        while place < bytes.count, "+-.0123456789Ee".utf8.contains(bytes[place]) { place += 1 }
        let text = String(decoding: bytes[start..<place], as: UTF8.self)
        guard Self.isNumber(bytes[start..<place]) else {
            throw Fault(description: "invalid character in numeric literal")
        }
        return text
    }

    private static func isNumber(_ text: ArraySlice<UInt8>) -> Bool {
        var rest = text
        func takeDigits() -> Int {
            let count = rest.prefix { (0x30...0x39).contains($0) }.count
            rest = rest.dropFirst(count)
            return count
        }
        if rest.first == UInt8(ascii: "-") { rest = rest.dropFirst() }
        let startsWithZero = rest.first == UInt8(ascii: "0")
        let count = takeDigits()
        guard count == 1 || count > 1 && !startsWithZero else { return false }
        if rest.first == UInt8(ascii: ".") {
            rest = rest.dropFirst()
            guard takeDigits() > 0 else { return false }
        }
        if rest.first == UInt8(ascii: "e") || rest.first == UInt8(ascii: "E") {
            rest = rest.dropFirst()
            if rest.first == UInt8(ascii: "+") || rest.first == UInt8(ascii: "-") { rest = rest.dropFirst() }
            guard takeDigits() > 0 else { return false }
        }
        return rest.isEmpty
    }

    private mutating func text() throws(Fault) -> String {
        place += 1
        var content: [UInt8] = []
        while place < bytes.count {
            let byte = bytes[place]
            place += 1
            switch byte {
            case UInt8(ascii: "\""): return String(decoding: content, as: UTF8.self)
            case UInt8(ascii: "\\"): content += try escaped()
            case 0..<0x20:
                place -= 1
                throw Fault(
                    description: "invalid character '\\x\(String(byte, radix: 16))' in string literal")
            default: content.append(byte)
            }
        }
        throw .unexpectedEnd
    }

    private mutating func escaped() throws(Fault) -> [UInt8] {
        guard place < bytes.count else { throw .unexpectedEnd }
        defer { place += 1 }
        switch bytes[place] {
        case UInt8(ascii: "n"): return [0x0A]
        case UInt8(ascii: "t"): return [0x09]
        case UInt8(ascii: "r"): return [0x0D]
        case UInt8(ascii: "b"): return [0x08]
        case UInt8(ascii: "f"): return [0x0C]
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): return [bytes[place]]
        case UInt8(ascii: "u"):
            var unit = try hexadecimal()
            // Two that make one character.
            if 0xD800..<0xDC00 ~= unit, bytes[(place + 1)...].starts(with: "\\u".utf8) {
                let before = place
                place += 2
                let low = try hexadecimal()
                if 0xDC00..<0xE000 ~= low {
                    unit = 0x10000 + (unit - 0xD800) << 10 + (low - 0xDC00)
                } else {
                    place = before
                }
            }
            return Array((Unicode.Scalar(unit) ?? "\u{FFFD}").utf8)
        default: throw fault("in string escape code")
        }
    }

    /// Ends at the last digit.
    private mutating func hexadecimal() throws(Fault) -> UInt32 {
        let digits = bytes[(place + 1)...].prefix(4)
        guard digits.count == 4 else { throw .unexpectedEnd }
        guard digits.allSatisfy({ Character(UnicodeScalar($0)).isHexDigit }) else {
            throw Fault(description: "invalid character in \\u hexadecimal character escape")
        }
        place += 4
        return UInt32(String(decoding: digits, as: UTF8.self), radix: 16)!
    }
}
