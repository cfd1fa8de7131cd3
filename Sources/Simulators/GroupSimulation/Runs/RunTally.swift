/// What came of a run, apart from what it was about.
package struct RunTally {
    /// That arrived.
    package var messages = 0
    package var mostHeld = 0
    package var refusals = 0
    package var crashes = 0
    package var views = 0
    package var trace: [String] = []
    /// Which promise was broken, in a sentence.
    package var violation: String?

    /// The sums of no runs.
    package static var zero: RunTally { RunTally() }
}
