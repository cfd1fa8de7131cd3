/// Names and values as Java's `Properties.load` reads them: a line each, a name and its value parted by `=`, `:` or a
/// blank, comments behind `#` or `!`, and a backslash that escapes a character or joins the next line.
package struct JavaProperties {
    /// In the order in which each name first stands; the last value of a name counts. Without blanks at their ends.
    package private(set) var entries: [(name: String, value: String)] = []
    /// The names that have several lines with different values.
    package private(set) var overridden: Set<String> = []

    package init(_ text: String) {
        for line in Self.logicalLines(text) {
            let characters = Array(line)
            var index = 0
            let name = Self.read(characters, &index) { $0 == "=" || $0 == ":" || Self.isBlank($0) }
            while index < characters.count, Self.isBlank(characters[index]) { index += 1 }
            if index < characters.count, characters[index] == "=" || characters[index] == ":" { index += 1 }
            while index < characters.count, Self.isBlank(characters[index]) { index += 1 }
            let value = trimmed(Self.read(characters, &index) { _ in false })
            if let known = entries.firstIndex(where: { $0.name == name }) {
                if entries[known].value != value { overridden.insert(name) }
                entries[known].value = value
            } else {
                entries.append((name, value))
            }
        }
    }

    /// Takes what is not there yet; of several with one name the last.
    package mutating func supply(_ others: [(name: String, value: String)]) {
        for other in others.reversed() where self[other.name] == nil { entries.append(other) }
    }

    package subscript(name: String) -> String? { entries.first { $0.name == name }?.value }

    private static func isBlank(_ character: Character) -> Bool {
        character == " " || character == "\t" || character == "\u{c}"
    }

    /// Lines with what they go on with, without comments and empty ones.
    private static func logicalLines(_ text: String) -> [String] {
        var lines: [String] = []
        var begun: String?
        for line in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline) {
            let line = line.drop(while: isBlank)
            if begun == nil, line.isEmpty || line.first == "#" || line.first == "!" { continue }
            let whole = (begun ?? "") + line
            // An even number of backslashes at the end are characters.
            if whole.reversed().prefix(while: { $0 == "\\" }).count % 2 == 1 {
                begun = String(whole.dropLast())
            } else {
                lines.append(whole)
                begun = nil
            }
        }
        if let begun { lines.append(begun) }
        return lines
    }

    /// Reads up to a character that ends it and is not escaped.
    private static func read(
        _ characters: [Character], _ index: inout Int, until isEnd: (Character) -> Bool
    ) -> String {
        var text = ""
        while index < characters.count, !isEnd(characters[index]) {
            defer { index += 1 }
            guard characters[index] == "\\", index + 1 < characters.count else {
                text.append(characters[index])
                continue
            }
            index += 1
            switch characters[index] {
            case "t": text.append("\t")
            case "n": text.append("\n")
            case "r": text.append("\r")
            case "f": text.append("\u{c}")
            case "u" where index + 4 < characters.count:
                let digits = String(characters[(index + 1)...(index + 4)])
                guard let code = UInt32(digits, radix: 16), let scalar = Unicode.Scalar(code) else {
                    continue
                }
                text.unicodeScalars.append(scalar)
                index += 4
            default: text.append(characters[index])
            }
        }
        return text
    }
}
