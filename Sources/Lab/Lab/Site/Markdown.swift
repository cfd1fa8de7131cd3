import TextForms

/// As much of Markdown as the concept pages use: headings, paragraphs, flat lists, tables and blocks of code;
/// within them emphasis, code and links. Everything else stays text.
struct Markdown {
    /// Where a link leads; nil leaves its words without one.
    let address: (String) -> String?
    /// Where a line in a block of code leads.
    let command: (String) -> String?
    /// The HTML for an image on a line of its own, from its path and its description.
    var image: (String, String) -> String? = { _, _ in nil }

    func html(_ text: String) -> String {
        var lines = text.split(separator: "\n", omittingEmptySubsequences: false)[...]
        var html = ""
        while let line = lines.first {
            if line.isEmpty {
                lines.removeFirst()
            } else if line.hasPrefix("```") {
                html += code(&lines)
            } else if line.hasPrefix("#") {
                let level = min(6, line.prefix { $0 == "#" }.count)
                html +=
                    "<h\(level)>\(inline(lines.removeFirst().drop { $0 == "#" || $0 == " " }))</h\(level)>\n"
            } else if line.hasPrefix("!["), case var rest = line.dropFirst(),
                let (words, path) = Self.takeLink(&rest)
            {
                lines.removeFirst()
                html += image(String(path), String(words)) ?? "<p>\(inline(words))</p>\n"
            } else if line.hasPrefix("|") {
                html += table(&lines)
            } else if Self.item(line) != nil {
                html += list(&lines)
            } else {
                html += "<p>\(inline(Self.paragraph(lines.removeFirst(), &lines)))</p>\n"
            }
        }
        return html
    }

    // MARK: Blocks

    /// The text of a list's item, and its number where it has one.
    private static func item(_ line: Substring) -> (number: Int?, text: Substring)? {
        if line.hasPrefix("- ") { return (nil, line.dropFirst(2)) }
        let digits = line.prefix { $0.isASCII && $0.isNumber }
        guard (1...2).contains(digits.count), line.dropFirst(digits.count).hasPrefix(". ") else { return nil }
        return (Int(digits), line.dropFirst(digits.count + 2))
    }

    /// Only the item with the number 1 breaks into a paragraph, as a sentence may well wrap before a number.
    private static func paragraph(
        _ first: Substring, _ lines: inout ArraySlice<Substring>, isItem: Bool = false
    ) -> Substring {
        let rest = lines.prefix { line in
            let isNext = item(line).map { isItem || $0.number ?? 1 == 1 } ?? false
            return !line.isEmpty && !isNext && !["```", "#", "|"].contains { line.hasPrefix($0) }
        }
        lines = lines.dropFirst(rest.count)
        return ([first] + rest).joined(separator: "\n")[...]
    }

    private func list(_ lines: inout ArraySlice<Substring>) -> String {
        let first = lines.first.flatMap(Self.item)?.number
        var items = ""
        while let item = lines.first.flatMap(Self.item) {
            lines.removeFirst()
            items += "<li>\(inline(Self.paragraph(item.text, &lines, isItem: true)))</li>\n"
        }
        return first.map { "<ol start=\"\($0)\">\n\(items)</ol>\n" } ?? "<ul>\n\(items)</ul>\n"
    }

    private func code(_ lines: inout ArraySlice<Substring>) -> String {
        let inside = lines.dropFirst().prefix { !$0.hasPrefix("```") }
        lines = lines.dropFirst(inside.count + 2)
        let shown = inside.map { link(XMLText.escaped(String($0)), to: command(String($0))) }
        return "<pre tabindex=\"0\"><code>\(shown.joined(separator: "\n"))</code></pre>\n"
    }

    private func table(_ lines: inout ArraySlice<Substring>) -> String {
        let rows = lines.prefix { $0.hasPrefix("|") }
        lines = lines.dropFirst(rows.count)
        let shown = rows.enumerated().filter { $0.offset != 1 }.map { place, row in
            let tag = place == 0 ? "th" : "td"
            let cells = row.split(separator: "|", omittingEmptySubsequences: false).dropFirst().dropLast()
            return "<tr>" + cells.map { "<\(tag)>\(inline($0))</\(tag)>" }.joined() + "</tr>\n"
        }
        return "<div class=\"table\" tabindex=\"0\"><table>\n\(shown.joined())</table></div>\n"
    }

    // MARK: Within a line

    private func link(_ html: String, to address: String?) -> String {
        address.map { "<a href=\"\(XMLText.escaped($0))\">\(html)</a>" } ?? html
    }

    private func inline(_ text: Substring) -> String {
        var (rest, html) = (text, "")
        while let character = rest.first {
            if let inside = Self.take("`", "`", &rest) {
                html += "<code>\(XMLText.escaped(String(inside)))</code>"
            } else if let inside = Self.take("**", "**", &rest) {
                html += "<b>\(inline(inside))</b>"
            } else if let inside = Self.take("*", "*", &rest) {
                html += "<i>\(inline(inside))</i>"
            } else if let (words, target) = Self.takeLink(&rest) {
                html += link(inline(words), to: address(String(target)))
            } else {
                html += XMLText.escaped(String(character))
                rest.removeFirst()
            }
        }
        return html
    }

    /// Takes what stands between the two, where the text begins with the first.
    private static func take(_ opening: String, _ closing: String, _ text: inout Substring) -> Substring? {
        guard text.hasPrefix(opening) else { return nil }
        let rest = text.dropFirst(opening.count)
        guard let end = rest.firstRange(of: closing) else { return nil }
        text = rest[end.upperBound...]
        return rest[..<end.lowerBound]
    }

    private static func takeLink(_ text: inout Substring) -> (Substring, Substring)? {
        var rest = text
        guard let words = take("[", "]", &rest), let target = take("(", ")", &rest) else { return nil }
        text = rest
        return (words, target)
    }
}
