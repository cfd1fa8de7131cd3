import Coordination
import Synchronization

/// The clients that made some revisions. The page of locks asks for the same ones every few seconds, and each search of the
/// change journal can read all of it.
final class AuthorCache: Sendable {
    /// A full cache is emptied.
    private static let capacity: Int = 4096

    /// Nil stands for a revision whose client the journal does not have.
    private let cached: Mutex<[Int64: ClientLabel?]> = Mutex([:])

    func authors(of revisions: [Int64], in view: any OrderedReader) throws -> [Int64: ClientLabel] {
        let known: [Int64: ClientLabel?] = cached.withLock { $0 }
        let missing: Set<Int64> = Set(revisions.filter { known.index(forKey: $0) == nil })
        var authors: [Int64: ClientLabel] = known.compactMapValues { $0 }
        guard let oldest: Int64 = missing.min(), let newest: Int64 = missing.max() else { return authors }
        try JournalReader(view).visitNewestFirst(before: newest + 1) { (entry: JournalEntry) in
            if missing.contains(entry.revision) { authors[entry.revision] = entry.origin.client }
            return entry.revision > oldest
        }
        cached.withLock { (cached: inout [Int64: ClientLabel?]) in
            if cached.count > Self.capacity { cached = [:] }
            for revision in missing { cached.updateValue(authors[revision], forKey: revision) }
        }
        return authors
    }
}
