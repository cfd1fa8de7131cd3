/// One seeded migration.
package protocol CutoverRun {
    var trace: [String] { get }
    /// The number of attempts to fence the source.
    var fences: UInt64 { get }
    var isAborted: Bool { get }

    /// Throws `MigrationRun.Violation`.
    mutating func run() throws
}
