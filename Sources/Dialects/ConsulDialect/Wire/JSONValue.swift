import TextForms

/// A value of JSON, whose members keep their order.
package enum JSONValue: Equatable, Sendable {
    case null
    case flag(Bool)
    /// As it is written: 64 bits do not fit into a number of other programs.
    case number(String)
    case text(String)
    /// Written in base64.
    case bytes([UInt8])
    case list([JSONValue])
    case members([Member])

    package struct Member: Equatable, Sendable {
        package let name: String
        package let value: JSONValue

        package init(name: String, value: JSONValue) { (self.name, self.value) = (name, value) }

        /// Compares the name without regard to underscores and to the case of ASCII letters. It allocates
        /// nothing and stops at the first difference, because a request may have many thousands of unknown
        /// fields.
        func hasName(like lowercased: [UInt8]) -> Bool {
            var matched = 0
            for byte in name.utf8 where byte != UInt8(ascii: "_") {
                let folded = byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z") ? byte | 0x20 : byte
                guard matched < lowercased.count, folded == lowercased[matched] else { return false }
                matched += 1
            }
            return matched == lowercased.count
        }
    }

    package static func object(_ members: KeyValuePairs<String, JSONValue>) -> JSONValue {
        .members(members.map { Member(name: $0.key, value: $0.value) })
    }

    /// What errors call it.
    package var kind: String {
        switch self {
        case .flag: "bool"
        case .number: "number"
        case .text, .bytes: "string"
        case .list: "array"
        case .members: "object"
        case .null: "null"
        }
    }

    package static func number(_ number: some BinaryInteger) -> JSONValue { .number("\(number)") }
    package static func texts(_ texts: [String]) -> JSONValue { .list(texts.map { .text($0) }) }

    /// The member of that name in any letters and with underscores or without, as clients write both; the last of several.
    package subscript(name: String) -> JSONValue? {
        guard case .members(let members) = self else { return nil }
        if let member = members.last(where: { $0.name == name }) { return member.value }
        let wanted = Array(name.lowercased().utf8)
        return members.last { $0.hasName(like: wanted) }?.value
    }

    /// - Parameter isPretty: over several lines, with four blanks for each level.
    package func encoded(isPretty: Bool = false) -> [UInt8] {
        encoded(indent: isPretty ? "    " : nil)
    }

    /// - Parameter indent: what a line begins with for each level; all stands on one line without it.
    package func encoded(indent: String?) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(512)
        write(to: &bytes, indent.map { Lines(level: 0, step: Array($0.utf8)) })
        return bytes
    }

    private struct Lines {
        var level: Int
        let step: [UInt8]

        var deeper: Lines { Lines(level: level + 1, step: step) }

        func begin(in bytes: inout [UInt8]) {
            bytes.append(UInt8(ascii: "\n"))
            for _ in 0..<level { bytes += step }
        }
    }

    private func write(to bytes: inout [UInt8], _ lines: Lines?) {
        switch self {
        case .null: bytes += "null".utf8
        case .flag(let flag): bytes += (flag ? "true" : "false").utf8
        case .number(let number): bytes += number.utf8
        case .text(let text): Self.write(text, to: &bytes)
        case .bytes(let content):
            bytes.append(UInt8(ascii: "\""))
            Base64.encode(content, into: &bytes)
            bytes.append(UInt8(ascii: "\""))
        case .list(let values):
            Self.write(values, "[", "]", to: &bytes, lines) { $0.write(to: &$1, $2) }
        case .members(let members):
            Self.write(members, "{", "}", to: &bytes, lines) { member, bytes, lines in
                Self.write(member.name, to: &bytes)
                bytes.append(UInt8(ascii: ":"))
                if lines != nil { bytes.append(UInt8(ascii: " ")) }
                member.value.write(to: &bytes, lines)
            }
        }
    }

    private static func write<Element>(
        _ elements: [Element], _ open: Unicode.Scalar, _ close: Unicode.Scalar, to bytes: inout [UInt8],
        _ lines: Lines?, _ each: (Element, inout [UInt8], Lines?) -> Void
    ) {
        bytes.append(UInt8(ascii: open))
        for (place, element) in elements.enumerated() {
            if place > 0 { bytes.append(UInt8(ascii: ",")) }
            lines?.deeper.begin(in: &bytes)
            each(element, &bytes, lines?.deeper)
        }
        if !elements.isEmpty { lines?.begin(in: &bytes) }
        bytes.append(UInt8(ascii: close))
    }

    /// As Go writes it: `<`, `>` and `&` are escaped, so that the text can stand within a page of HTML.
    private static func write(_ text: String, to bytes: inout [UInt8]) {
        bytes.append(UInt8(ascii: "\""))
        defer { bytes.append(UInt8(ascii: "\"")) }
        var text = text
        let isWritten = text.withUTF8 { letters in
            guard letters.allSatisfy(standsForItself) else { return false }
            bytes += letters
            return true
        }
        guard !isWritten else { return }
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": bytes += [0x5C, 0x22]
            case "\\": bytes += [0x5C, 0x5C]
            case "\n": bytes += [0x5C, UInt8(ascii: "n")]
            case "\r": bytes += [0x5C, UInt8(ascii: "r")]
            case "\t": bytes += [0x5C, UInt8(ascii: "t")]
            case _
            where scalar.value < 0x20 || "<>&".unicodeScalars.contains(scalar) || scalar.value == 0x2028
                || scalar.value == 0x2029:
                let digits = String(scalar.value, radix: 16)
                bytes += Array("\\u".utf8) + repeatElement(UInt8(ascii: "0"), count: 4 - digits.count)
                bytes += Array(digits.utf8)
            default: bytes += UTF8.encode(scalar)!
            }
        }
    }

    private static func standsForItself(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "\"", "\\", "<", ">", "&": false
        default: (0x20..<0x80).contains(byte)
        }
    }
}
