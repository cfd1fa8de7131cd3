import TextForms

/// Lists in Synod's own settings.
package enum SettingList {
    /// Splits at commas and line ends, and trims the items.
    package static func items(_ text: String) -> [String] {
        let items: [String] = text.split { $0 == "," || $0.isNewline }.map(trimmed).filter { !$0.isEmpty }
        // An empty allowlist allows everything, so a blank one keeps its blank item and allows nothing.
        return items.isEmpty ? text.split(separator: ",").map(trimmed) : items
    }

    /// Splits a list of `NAME=NUMBER`, in which a space or a semicolon after a number also ends an item.
    ///
    /// A name may contain spaces and equals signs. Quotes after its first colon protect any separator, and stay in the item.
    package static func limits(_ text: String) -> [String] {
        var (items, item): ([String], String) = ([], "")
        var quote: Character?
        for (index, character) in zip(text.indices, text) {
            if quote != nil {
                if character == quote { quote = nil }
            } else if isQuote(character), let colon: String.Index = item.firstIndex(of: ":"),
                trimmed(item[colon...]) == ":"
            {
                quote = character
            } else if character == "," || character.isNewline || endsLimit(item, before: text[index...]) {
                items.append(item)
                item = ""
                continue
            }
            item.append(character)
        }
        return (items + [item]).map(trimmed).filter { !$0.isEmpty }
    }

    /// Removes the quotes around a name. Returns nil if the closing one is missing.
    package static func unquoted(_ name: String) -> String? {
        guard let first: Character = name.first, isQuote(first) else { return name }
        return name.count > 1 && name.last == first ? String(name.dropFirst().dropLast()) : nil
    }

    /// Appends the limits of a repeated flag. They replace earlier ones of the same name, and an empty list clears all.
    static func merging(limits earlier: String, _ later: String) -> String {
        func name(_ item: String) -> String { trimmed(item[..<(item.lastIndex(of: "=") ?? item.endIndex)]) }
        let names = Set(limits(later).map(name))
        guard !names.isEmpty else { return later }
        var items: [String] = limits(earlier).filter { !names.contains(name($0)) }
        let wildcards: [String] = items.filter { name($0).hasSuffix("*") }
        for item in limits(later) {
            // The first matching limit applies, so an exception must precede the wildcard of an earlier flag.
            let wildcard: String? = wildcards.first { item.hasPrefix(name($0).dropLast()) }
            items.insert(item, at: wildcard.flatMap(items.firstIndex(of:)) ?? items.endIndex)
        }
        return items.joined(separator: ",")
    }

    private static func isQuote(_ character: Character) -> Bool { character == "\"" || character == "'" }

    private static func endsLimit(_ item: String, before rest: Substring) -> Bool {
        guard let next: Character = rest.first, next == ";" || next.isWhitespace,
            let equals: String.Index = item.lastIndex(of: "=")
        else { return false }
        let number: String = trimmed(item[equals...].dropFirst())
        guard number.first?.isNumber == true, !number.contains(where: isQuote) else { return false }
        // A space may also stand before a unit or a semicolon.
        let word: Substring = rest.drop(while: \.isWhitespace).prefix {
            !$0.isWhitespace && !",;".contains($0)
        }
        return next == ";" || !word.isEmpty && ByteSize.bytes("\(number) \(word)") == nil
    }
}
