/// Texts in columns, with two blanks or more between them.
func columns(_ rows: [[String]], gap: Int = 2) -> String {
    let count = rows.map(\.count).max() ?? 0
    let widths = (0..<count).map { column in rows.map { column < $0.count ? $0[column].count : 0 }.max() ?? 0
    }
    return rows.map { row in
        row.enumerated().map { column, cell in
            column == row.count - 1
                ? cell : cell + String(repeating: " ", count: widths[column] + gap - cell.count)
        }.joined() + "\n"
    }.joined()
}
