import Testing
import TextForms

@Suite("Help text") struct HelpTextTests {
    private let long = (1...60).map { "word\($0)" }.joined(separator: " ")

    @Test("wrapping keeps every word, fills the lines and stays within the width", arguments: [0, 4, 30])
    func wrapping(indent: Int) {
        let lines = HelpText.wrapped(long, indent: indent).split(separator: "\n")
        #expect(lines.flatMap { $0.split(separator: " ") } == long.split(separator: " "))
        #expect(lines.allSatisfy { line in line.count <= 80 && line.prefix { $0 == " " }.count == indent })
        #expect(lines.dropLast().allSatisfy { $0.count > 73 })
    }

    @Test("empty lines, aligned lines and long words stay as they are")
    func unchanged() {
        let text = "usage:\n\n  get    Read a key.\n" + String(repeating: "x", count: 100) + "\n"
        #expect(HelpText.wrapped(text) == text)
    }

    @Test("an entry's text starts in its column, on the next line if the term is too long")
    func entries() {
        #expect(HelpText.entry("get", "Read a key.", column: 8) == "  get   Read a key.")
        #expect(HelpText.entry("delete", "Delete a key.", column: 8) == "  delete\n        Delete a key.")
        #expect(HelpText.entry("get", "", column: 8) == "  get")
    }
}
