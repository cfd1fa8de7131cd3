import CLinux
import Coordination
import Glibc
import LayeredStore
import Synchronization

/// The checksums of one open data file, the latest commit that they cover, and the first damage found in it.
///
/// Once damage is known, the file can no longer be read, written or flushed. The next start then finds the last
/// flush as it was.
package final class StoreIntegrity: @unchecked Sendable {
    /// The path of the data file.
    package let path: String
    let descriptor: Int32
    let checksums: PageChecksums
    let mapped: MappedPages
    /// Nil if every start is to verify the whole store.
    let cache: ChecksumCache?
    private let index: Mutex<PageIndex>
    private let state: Mutex<(snapshot: TreeSnapshot, damage: StoreError?)>
    private let isLargerThanMemory: Atomic<Bool> = Atomic(false)

    /// Reads every page in use, before LMDB does. Throws `.damaged` if they are not those of `point`. A point
    /// that a release before 0.4 wrote has no digest, so only the structure of its trees can be checked.
    ///
    /// If `cache` has the checksums of `point`, the pages are verified later instead, when they are read.
    static func verify(
        _ point: DurablePoint, path: String, descriptor: Int32, checksums: PageChecksums,
        cache: ChecksumCache?
    ) throws -> (index: PageIndex, snapshot: TreeSnapshot) {
        var cached = PageIndex(path: path, descriptor: descriptor, checksums: checksums)
        if let cache, let snapshot: TreeSnapshot = try cached.restore(point, from: cache) {
            return (cached, snapshot)
        }
        var index = PageIndex(path: path, descriptor: descriptor, checksums: checksums)
        let snapshot: TreeSnapshot = try index.advance(to: point.meta)
        guard point.digest == nil || point.digest == snapshot.digest else {
            throw StoreError(.damaged, "\(path) does not match the checksum of its last flush")
        }
        return (index, snapshot)
    }

    init(
        path: String, descriptor: Int32, checksums: PageChecksums, mapped: MappedPages, index: PageIndex,
        snapshot: TreeSnapshot, cache: ChecksumCache?
    ) {
        self.cache = cache
        self.path = path
        self.descriptor = descriptor
        self.checksums = checksums
        self.mapped = mapped
        self.index = Mutex(index)
        state = Mutex((snapshot, nil))
    }

    package var damage: StoreError? { state.withLock { $0.damage } }

    /// Whether readers have to read ahead themselves.
    var exceedsMemory: Bool { isLargerThanMemory.load(ordering: .relaxed) }

    /// Call this whenever the file may have grown.
    func compareSize(toMemory memoryBytes: Int, mapBytes: Int) {
        guard !exceedsMemory, latest.lastPage * checksums.pageBytes > memoryBytes else { return }
        isLargerThanMemory.store(true, ordering: .relaxed)
        mapped.disableReadAhead(mapBytes: mapBytes)
    }

    /// The latest commit, for its size. Use `readable` to read its pages.
    var latest: TreeSnapshot { state.withLock { $0.snapshot } }

    /// The latest commit that has checksums. The caller must already have begun an LMDB read transaction, which
    /// keeps the pages of that commit from being reused even if LMDB is one commit ahead.
    func readable() throws -> TreeSnapshot {
        try state.withLock { state in
            if let damage = state.damage { throw damage }
            return state.snapshot
        }
    }

    /// Computes the checksums of the commit that LMDB has just written, and then shows it to readers.
    func publish(_ meta: MetaPage) throws {
        do {
            try index.withLock { index in
                let snapshot: TreeSnapshot = try index.advance(to: meta, in: mapped)
                state.withLock { $0.snapshot = snapshot }
            }
        } catch {
            throw record(error as? StoreError ?? StoreError(.failed, "\(error)"))
        }
    }

    /// Call this before the latest commit becomes the flush with this number.
    func saveChecksums(flush sequence: UInt64) {
        guard let cache else { return }
        index.withLock { $0.save(flush: sequence, to: cache) }
        // Another thread may have found damage and discarded the cache before it was written.
        if damage != nil { cache.discard() }
    }

    /// Those of `pages` that the latest commit uses. The caller must hold a read transaction, as for `readable`.
    func pagesInUse(among pages: Range<Int>) throws -> [Int] {
        let found: [Int] = index.withLock { index in pages.filter { index.pagesInUse.contains($0) } }
        _ = try readable()
        return found
    }

    /// Remembers the damage and returns the error to throw. It also discards the checksum cache and empties the
    /// page cache of the file, so that the next start verifies all that the disk holds.
    func record(_ error: StoreError) -> StoreError {
        let (isFirst, usedPages): (Bool, Int) = state.withLock { state in
            defer { state.damage = state.damage ?? error }
            return (state.damage == nil, state.snapshot.lastPage + 1)
        }
        if isFirst {
            cache?.discard()
            mapped.unmapAll(usedBytes: usedPages * checksums.pageBytes)
            linux_forget_pages(descriptor)
        }
        return error
    }
}

extension LayeredStore {
    /// Nil if the data file is not LMDB's.
    package var integrity: StoreIntegrity? { (dataFile as? LMDBFile)?.environment.integrity }
}
