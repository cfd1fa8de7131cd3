/// Line wrapping for the output of `--help`.
public enum HelpText {
    /// The maximum number of columns in a line of help.
    public static let width: Int = 80

    /// Wraps each line of `text` at spaces and indents the result by `indent` columns.
    ///
    /// A wrapped line continues at its own indentation. A word longer than the width is not split.
    public static func wrapped(_ text: String, indent: Int = 0) -> String {
        text.split(separator: "\n", omittingEmptySubsequences: false).map { (line: Substring) -> String in
            let content: Substring = line.drop { $0 == " " }
            guard !content.isEmpty else { return "" }
            let margin = String(repeating: " ", count: indent + line.count - content.count)
            return lines(content, columns: width - margin.count).map { margin + $0 }.joined(separator: "\n")
        }.joined(separator: "\n")
    }

    /// One row of a two-column list, indented by two spaces, with `text` wrapped from `column` on.
    ///
    /// If `term` does not end at least two spaces before `column`, the text starts on the next line.
    public static func entry(_ term: String, _ text: String, column: Int) -> String {
        let head: String = "  " + term
        guard !text.isEmpty else { return head }
        let body: String = wrapped(text, indent: column)
        return head.count + 2 <= column ? head + body.dropFirst(head.count) : head + "\n" + body
    }

    private static func lines(_ content: Substring, columns: Int) -> [String] {
        // A line that fits keeps its spacing, which may align a table.
        guard content.count > columns else { return [String(content)] }
        var lines: [String] = []
        for word: Substring in content.split(separator: " ") {
            if let last: String = lines.last, last.count + 1 + word.count <= columns {
                lines[lines.count - 1] += " " + word
            } else {
                lines.append(String(word))
            }
        }
        return lines
    }
}
