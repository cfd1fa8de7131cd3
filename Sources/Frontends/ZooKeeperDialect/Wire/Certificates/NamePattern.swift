/// Whether a text is a distinguished name, as Java's `X500Principal` takes them: `CN=ann,O="Acme, Inc."`. An access list
/// that names somebody otherwise is refused, as nobody could be who it names.
struct NamePattern {
    private let characters: [Character]
    private var position = 0

    static func matches(_ text: String) -> Bool {
        var pattern = NamePattern(text)
        return text.isEmpty || pattern.takesName()
    }

    private init(_ text: String) { characters = Array(text) }

    private var next: Character? { position < characters.count ? characters[position] : nil }

    private mutating func skipBlanks() {
        while let next, next == " " || next == "\n" { position += 1 }
    }

    private mutating func takesName() -> Bool {
        while true {
            guard takesType(), takesValue() else { return false }
            guard let separator = next else { return true }
            guard separator == "," || separator == ";" || separator == "+" else { return false }
            position += 1
        }
    }

    // MARK: Types

    private static let keywords: Set<String> = [
        "CN", "C", "L", "S", "ST", "O", "OU", "T", "IP", "STREET", "DC", "DNQUALIFIER", "DNQ", "SURNAME",
        "GIVENNAME", "INITIALS", "GENERATION", "EMAIL", "EMAILADDRESS", "UID", "SERIALNUMBER",
    ]

    private mutating func takesType() -> Bool {
        guard let equals = characters[position...].firstIndex(of: "=") else { return false }
        var type = String(characters[position..<equals]).uppercased()[...]
        position = equals + 1
        while type.first == " " || type.first == "\n" { type.removeFirst() }
        while type.last == " " || type.last == "\n" { type.removeLast() }
        if Self.keywords.contains(String(type)) { return true }
        return Self.isIdentifier(type.hasPrefix("OID.") ? type.dropFirst(4) : type)
    }

    /// `2.5.4.3`: the first number is 0, 1 or 2, and behind the smaller ones stands one below 40.
    private static func isIdentifier(_ text: Substring) -> Bool {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        let isNumeric = parts.allSatisfy { !$0.isEmpty && $0.utf8.allSatisfy { (48...57).contains($0) } }
        guard isNumeric, parts.count >= 2, let first = Int(parts[0]), first <= 2 else { return false }
        return first == 2 || Int(parts[1]).map { $0 < 40 } == true
    }

    // MARK: Values

    private mutating func takesValue() -> Bool {
        skipBlanks()
        switch next {
        case "#":
            position += 1
            return takesDigits()
        case "\"":
            position += 1
            return takesQuoted()
        default: return takesPlain()
        }
    }

    private static func isEnd(_ character: Character) -> Bool { ",;+".contains(character) }

    /// Pairs of hexadecimal digits.
    private mutating func takesDigits() -> Bool {
        let start = position
        while let next, next.isHexDigit, next.isASCII { position += 1 }
        let count = position - start
        skipBlanks()
        return count > 0 && count % 2 == 0 && (next.map(Self.isEnd) ?? true)
    }

    private mutating func takesQuoted() -> Bool {
        while let character = next {
            position += 1
            if character == "\"" {
                skipBlanks()
                return next.map(Self.isEnd) ?? true
            }
            if character == "\\", !takesEscaped() { return false }
        }
        return false
    }

    private mutating func takesPlain() -> Bool {
        while let character = next, !Self.isEnd(character) {
            if "\"<>".contains(character) { return false }
            position += 1
            if character == "\\", !takesEscaped() { return false }
        }
        return true
    }

    /// What stands behind a backslash: a character that would mean something else, or a byte in two digits.
    private mutating func takesEscaped() -> Bool {
        guard let character = next else { return false }
        position += 1
        if ",=+<>#;\"\\ ".contains(character) { return true }
        guard character.isHexDigit, let second = next, second.isHexDigit else { return false }
        position += 1
        return true
    }
}
