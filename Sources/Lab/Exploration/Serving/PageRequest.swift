import SpaceTime
import TextForms

/// The address that a browser asks for, decoded.
package struct PageRequest: Sendable {
    package let path: String
    /// Without empty values: an empty field of a form is one that was left out.
    package let query: [String: String]
    /// Whether nobody waits for the answer any more.
    package let isInterrupted: @Sendable () -> Bool

    package init(path: String, query: [String: String], isInterrupted: @escaping @Sendable () -> Bool) {
        self.path = path
        self.query = query.filter { !$0.value.isEmpty }
        self.isInterrupted = isInterrupted
    }

    /// - Parameter target: as it stands in a request's first line.
    package init(target: Substring, isInterrupted: @escaping @Sendable () -> Bool) {
        let halves = target.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        var query: [String: String] = [:]
        for pair in halves.dropFirst().joined().split(separator: "&") {
            let parts: [String] = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                .map { PercentEncoding.decode($0, plusIsSpace: true) }
            query[parts[0]] = parts.dropFirst().joined()
        }
        self.init(path: PercentEncoding.decode(halves[0]), query: query, isInterrupted: isInterrupted)
    }

    package var parts: [String] { path.split(separator: "/").map(String.init) }

    /// The form in which a run is asked for as a file.
    package var form: RunForm? {
        get throws(ExplorationError) {
            guard let word = query["format"] else { return nil }
            guard let form = RunForm(rawValue: word) else {
                throw ExplorationError("there is no format \(word)")
            }
            return form
        }
    }
}
