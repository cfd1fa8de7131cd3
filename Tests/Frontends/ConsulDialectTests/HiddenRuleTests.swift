import Testing

@testable import ConsulDialect

@Suite("ACL rules in comments and strings") struct HiddenRuleTests {
    private static let separators: [String] = ["\u{2028}", "\u{2029}", "\u{85}", "\u{B}", "\u{C}", "\r"]
    private let grant: String = #"operator = "write""#

    @Test("a line comment ends only at a line feed", arguments: separators, ["#", "//"])
    func lineComment(separator: String, opening: String) throws {
        #expect(try AccessRules("\(opening) later\(separator)\(grant)\n").rules.isEmpty)
        #expect(try AccessRules("\(opening) later\(separator)\n\(grant)").rules.count == 1)
    }

    @Test("a heredoc ends only at a line that holds its anchor", arguments: separators)
    func heredoc(separator: String) throws {
        #expect(try AccessRules("note = <<END\nx\(separator)END\n\(grant)\nEND\n").rules.isEmpty)
    }

    @Test("a combining mark does not hide the end of a comment or of a string")
    func combiningMarks() throws {
        // U+0600 forms one grapheme cluster with the character after it.
        #expect(try AccessRules("/* \u{600}*/ operator = \"deny\" /* */").rules.map(\.level) == [.deny])
        #expect(try HCLReader.value(in: "a = \"\u{301}\u{600}\"")["a"] == .text("\u{301}\u{600}"))
    }

    @Test("a heredoc with CRLF line ends yields lines that end in a line feed")
    func carriageReturns() throws {
        #expect(try HCLReader.value(in: "a = <<END\r\nb\r\nEND\r\n")["a"] == .text("b\n"))
    }
}
