import Testing
import TextForms

@Suite("Text tables") struct TextTableTests {
    @Test("a column is as wide as its widest cell in characters, and the last cell is not padded")
    func alignment() {
        #expect(
            TextTable.lines([["NAME", "N", "STATE"], ["é", "100", "up"], ["", "2", ""]]) == [
                "NAME  N    STATE", "é     100  up", "      2    ",
            ])
    }

    @Test("rows may differ in length, and a row's last cell widens its column")
    func raggedRows() {
        #expect(TextTable.lines([["title"], [], ["a", "b"]], gap: 1) == ["title", "", "a     b"])
        #expect(TextTable.lines([]).isEmpty)
    }
}
