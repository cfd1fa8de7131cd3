/// Why a model cannot be shown as asked, in a sentence for whoever asked.
public struct ExplorationError: Error, Hashable, Sendable, CustomStringConvertible {
    public let description: String
    package init(_ description: String) { self.description = description }
}
