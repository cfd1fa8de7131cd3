import TextForms

/// Options that all have a value: `--name value` or `--name=value`.
package struct ValueOptions {
    private var values: [String: String] = [:]

    /// - Parameter known: their names, with the dashes.
    package init(_ arguments: ArraySlice<String>, known: [String]) throws(ExplorationError) {
        var rest = arguments
        while let argument = rest.popFirst() {
            let parts = argument.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let name = String(parts[0])
            guard known.contains(name) else {
                throw ExplorationError("there is no option \"\(name)\"\(NearestName.hint(name, in: known))")
            }
            guard let value = parts.count == 2 ? String(parts[1]) : rest.popFirst() else {
                throw ExplorationError("\(name) needs a value")
            }
            values[name] = value
        }
    }

    package subscript(name: String) -> String? { values[name] }

    package func count(_ name: String) throws(ExplorationError) -> Int? {
        guard let text = values[name] else { return nil }
        guard let count = Int(text), count > 0 else {
            throw ExplorationError("\(name) is a number above 0, not \"\(text)\"")
        }
        return count
    }
}
