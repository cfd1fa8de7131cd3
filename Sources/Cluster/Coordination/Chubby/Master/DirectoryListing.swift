import ChubbyProtocol

/// A `ReadDir` that the master has admitted and that is too large to read within its step.
///
/// The host may read it later, on any thread, from any view that is at least as recent as the step's. The
/// cache stays consistent because the master has already recorded the session as caching the listing. A write
/// that starts after the step sends that session an invalidation, and the client caches no response that an
/// invalidation has overtaken. If a write had started before the step, `isCacheable` is false.
package struct DirectoryListing: Sendable {
    /// The directory entries that one step of the master lists in total. Each costs up to 15 µs as JSON.
    package static let entriesPerStep: Int = 128

    let path: CellPath
    let instance: Int64
    let sequencer: LockSequencer?
    let isCacheable: Bool
    let permissions: CellPermissions

    /// Repeats the checks that depend on the store, which may have changed. Throws the store's errors.
    package func read(from view: any OrderedReader) throws -> Result<CellAnswer, CellRefusal> {
        let reader = CellReader(view)
        guard let stat = try reader.stat(of: path), stat.instance == instance else {
            return .failure(.nodeDeleted)
        }
        if let sequencer, try !reader.isValid(sequencer) { return .failure(.staleSequencer) }
        var answer = CellAnswer(stat: stat)
        (answer.children, answer.isCacheable) = (try reader.children(of: path), isCacheable)
        return .success(try permissions.concealing(answer, reader))
    }
}
