/// A mistake in a typed run, or the reason why the run cannot happen.
package struct RunError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Counted from 1. Nil if the error concerns the whole text.
    package let line: Int?
    package let reason: String

    init(_ line: Int?, _ reason: String) {
        self.line = line
        self.reason = reason
    }

    package var description: String { (line.map { "line \($0): " } ?? "") + reason }
}

/// The limits of a typed run. They bound the time for one answer, and let a run fit into a URL.
package enum RunLimits {
    package static let bytes: Int = 24 << 10
    static let processes: Int = 12
    static let events: Int = 200
    static let nameLength: Int = 32
    static let titleLength: Int = 100
    static let settings: Int = 32
    static let number: Int = 1_000_000_000
    static let listedCuts: Int = 200
    static let listedOutcomes: Int = 200
    static let queueLength: Int = 32
    /// The steps that one search may take, which the line `limit:` sets.
    static let searchSteps: ClosedRange<Int> = 1...500_000
    static let defaultSearchSteps: Int = 50_000
    /// The ballots that a search for a counterexample adds to a Paxos run.
    static let newBallots: Int = 4
}
