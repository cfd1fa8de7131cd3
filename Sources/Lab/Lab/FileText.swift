import FileAccess

/// The text of a file, as it is named on a command line.
package struct FileText {
    package struct Fault: Error, Hashable, CustomStringConvertible {
        package let description: String
    }

    package let text: String

    /// Throws a sentence with the path and what the system says.
    package init(_ path: String) throws(Fault) { try self.init(path, bytesLimit: .max) }

    package init(_ path: String, bytesLimit: Int) throws(Fault) {
        do { text = try TextFile.read(path, maxBytes: bytesLimit) } catch {
            throw Fault(description: "\(path): \(error.reason)")
        }
    }
}
