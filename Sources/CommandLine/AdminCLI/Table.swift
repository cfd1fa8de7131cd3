import TextForms

/// Replaces control characters, so that a key cannot forge a row or drive the terminal.
package func printable(_ text: String) -> String {
    text.unicodeScalars.map { (scalar: Unicode.Scalar) -> String in
        switch scalar.properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator: scalar.escaped(asASCII: true)
        default: String(scalar)
        }
    }.joined()
}

/// Prints rows in aligned columns below their headings.
func printTable(_ headings: [String], _ rows: [[String]]) {
    for line in TextTable.lines([headings] + rows.map { $0.map(printable) }) { print(line) }
}
