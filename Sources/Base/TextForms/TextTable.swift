/// Rows of text in left-aligned columns.
package enum TextTable {
    /// Returns one line for each row. Rows may differ in length, and the last cell of a row is not padded.
    ///
    /// - Parameter gap: the number of spaces after the widest cell of a column.
    package static func lines(_ rows: [[String]], gap: Int = 2) -> [String] {
        var widths = [Int](repeating: 0, count: rows.map(\.count).max() ?? 0)
        for row in rows {
            for (column, cell) in row.enumerated() { widths[column] = max(widths[column], cell.count) }
        }
        return rows.map { (row: [String]) -> String in
            let padded: [String] = zip(row.dropLast(), widths).map { (cell: String, width: Int) in
                cell + String(repeating: " ", count: width + gap - cell.count)
            }
            return padded.joined() + (row.last ?? "")
        }
    }
}
