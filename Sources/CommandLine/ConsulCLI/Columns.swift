import TextForms

/// Texts in columns, with two blanks or more between them.
func columns(_ rows: [[String]], gap: Int = 2) -> String {
    TextTable.lines(rows, gap: gap).map { $0 + "\n" }.joined()
}
