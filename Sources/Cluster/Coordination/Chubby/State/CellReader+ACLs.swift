import ChubbyProtocol

extension CellReader {
    /// Whether any file or directory names an ACL. It stops at the first, and reads no file's contents.
    package func hasRestrictedNode() throws -> Bool {
        var isFound: Bool = false
        try CellTable.nodes.visit(in: reader) { _, row in
            isFound = try CellNode(stored: row).stat.access != AccessNames()
            return !isFound
        }
        return isFound
    }
}
