import Coordination
import Glibc

/// A committed state of the data file, all of whose pages have checksums.
final class TreeSnapshot: Sendable {
    let meta: MetaPage
    let lastPage: Int
    /// The root page of each tree in the order of `Environment.treeNames`, or -1 for an empty one.
    let roots: [Int]
    /// The sum of `PageChecksums.digest(of:)` over the pages in use.
    let digest: UInt64
    let pagesInUse: Int

    init(meta: MetaPage, roots: [Int], digest: UInt64, pagesInUse: Int) {
        self.meta = meta
        lastPage = Int(meta.lastPage)
        self.roots = roots
        self.digest = digest
        self.pagesInUse = pagesInUse
    }
}

/// Tracks which pages the latest commit uses, and computes their checksums.
///
/// LMDB never changes a page in place. A page that is in use before and after a commit therefore has the same
/// subtree, and `advance` visits only the pages that the commit added or replaced. It verifies each replaced
/// page, because LMDB has copied rows from it and any damage would otherwise get a valid checksum.
struct PageIndex {
    private let path: String
    private let descriptor: Int32
    private let checksums: PageChecksums
    private var pageBytes: Int { checksums.pageBytes }

    private(set) var pagesInUse = PageSet()
    private var digest: UInt64 = 0
    private var roots: [Int] = Array(repeating: -1, count: Environment.treeNames.count)
    private var meta: MetaPage?
    private var lastPage: Int = 0
    /// During `advance`: the pages of the previous commit to which a new page refers.
    private var retained = PageSet()
    private var retainedList: [Int] = []
    /// The blocks of the `ChecksumCache` whose checksums have been computed since it was last saved.
    private var unsavedBlocks = PageSet()

    /// Twice LMDB's limit, because the tables hang below the tree that lists them.
    private static let depthLimit: Int = 64
    private static let pagesPerRead: Int = 64

    init(path: String, descriptor: Int32, checksums: PageChecksums) {
        self.path = path
        self.descriptor = descriptor
        self.checksums = checksums
    }

    /// Moves on to the commit that `next` describes. The first call reads every page in use. After an error
    /// the index must not be used again.
    ///
    /// - Parameter mapped: needed from the second call on.
    mutating func advance(to next: MetaPage, in mapped: MappedPages? = nil) throws -> TreeSnapshot {
        guard let last = Int(exactly: next.lastPage), last < 1 << 40 else { throw damage(at: 0) }
        lastPage = last
        try checksums.grow(to: lastPage)
        for root in next.roots { try add(Int(truncatingIfNeeded: root), depth: 0) }
        for root in meta?.roots ?? [] {
            guard let mapped else { preconditionFailure("replaced pages are read from the memory map") }
            try remove(Int(root), in: mapped)
        }
        for page in retainedList { retained.remove(page) }
        retainedList.removeAll(keepingCapacity: true)
        meta = next
        return TreeSnapshot(meta: next, roots: roots, digest: digest, pagesInUse: pagesInUse.count)
    }

    // MARK: The checksum cache

    /// Takes the place of the first `advance`, and reads only the pages that list the tables. Returns nil, and must
    /// not be used again, if the cache does not describe the flush.
    mutating func restore(_ point: DurablePoint, from cache: ChecksumCache) throws -> TreeSnapshot? {
        guard let last = Int(exactly: point.meta.lastPage), last < 1 << 40, let tables = point.meta.roots.last
        else { return nil }
        try checksums.grow(to: last)
        guard let pages: PageSet = cache.load(flush: point.sequence, lastPage: last, into: checksums) else {
            return nil
        }
        var count: Int = 0
        for page: Int in 0...last where pages.contains(page) {
            digest &+= checksums.digest(of: page)
            count += 1
        }
        guard digest == point.digest, count == pages.count else { return nil }
        (pagesInUse, lastPage, meta) = (pages, last, point.meta)
        try findRoots(below: Int(tables))
        return TreeSnapshot(meta: point.meta, roots: roots, digest: digest, pagesInUse: count)
    }

    /// Saves the checksums of the latest commit, which is about to become the flush with this number.
    mutating func save(flush sequence: UInt64, to cache: ChecksumCache) {
        guard (lastPage + 1) * pageBytes >= cache.leastStoreBytes,
            cache.save(
                flush: sequence, lastPage: lastPage, pages: pagesInUse, checksums, blocks: unsavedBlocks)
        else { return }
        unsavedBlocks = PageSet()
    }

    private mutating func findRoots(below number: Int) throws {
        try withUnsafeTemporaryAllocation(byteCount: pageBytes, alignment: 8) { buffer in
            let page: TreePage = try verified(number, at: try read(number, into: buffer))
            for index: Int in 0..<page.count {
                let node: TreeNode = page[index]
                if page.isBranch {
                    try findRoots(below: node.child)
                } else if node.isTable {
                    noteRoot(of: node)
                }
            }
        }
    }

    private mutating func noteRoot(of table: TreeNode) {
        let name = String(decoding: table.key.prefix { $0 != 0 }, as: UTF8.self)
        if let tree = Environment.treeNames.firstIndex(of: name) { roots[tree] = table.tableRoot }
    }

    // MARK: New pages

    private mutating func add(_ number: Int, depth: Int) throws {
        guard try isNew(number) else { return }
        try withUnsafeTemporaryAllocation(byteCount: pageBytes, alignment: 8) { buffer in
            let page = TreePage(start: try read(number, into: buffer))
            guard depth < Self.depthLimit, page.isWellFormed(number: number, pageBytes: pageBytes) else {
                throw damage(at: number)
            }
            record(number, checksums.checksum(ofTreePage: page.start))
            if page.isBranch, meta == nil { prefetchChildren(of: page) }
            for index in 0..<page.count {
                let node: TreeNode = page[index]
                if page.isBranch {
                    try add(node.child, depth: depth + 1)
                } else if node.hasOverflow {
                    try addOverflow(node.overflowPage, valueBytes: node.valueBytes)
                } else if node.isTable {
                    noteRoot(of: node)
                    if node.tableRoot != -1 { try add(node.tableRoot, depth: depth + 1) }
                }
            }
        }
    }

    private mutating func addOverflow(_ first: Int, valueBytes: Int) throws {
        guard try isNew(first) else { return }
        let needed: Int = (TreePage.headerBytes + valueBytes + pageBytes - 1) / pageBytes
        let capacity: Int = min(needed, Self.pagesPerRead)
        try withUnsafeTemporaryAllocation(byteCount: capacity * pageBytes, alignment: 8) { buffer in
            var (next, end): (Int, Int) = (first, first + needed)
            while next < end {
                let count: Int = min(capacity, end - next)
                let start: UnsafeRawPointer = try read(
                    next, into: UnsafeMutableRawBufferPointer(rebasing: buffer[..<(count * pageBytes)]))
                if next == first {
                    // LMDB keeps the surplus pages if a value shrinks within one transaction.
                    guard let pages = TreePage(start: start).overflowPages(number: first), pages >= needed,
                        pages <= lastPage + 1 - first
                    else { throw damage(at: first) }
                    end = first + pages
                }
                for offset in 0..<count {
                    guard !pagesInUse.contains(next + offset) else { throw damage(at: next + offset) }
                    record(next + offset, checksums.checksum(ofOverflowPage: start + offset * pageBytes))
                }
                next += count
            }
        }
    }

    private mutating func isNew(_ number: Int) throws -> Bool {
        guard number >= 2, number <= lastPage else { throw damage(at: number) }
        guard pagesInUse.contains(number) else { return true }
        // Nothing but damage makes two references to one page.
        guard meta != nil, !retained.contains(number) else { throw damage(at: number) }
        retained.insert(number)
        retainedList.append(number)
        return false
    }

    private mutating func record(_ number: Int, _ checksum: UInt32) {
        checksums[number] = checksum
        pagesInUse.insert(number)
        unsavedBlocks.insert(number / ChecksumCache.pagesPerBlock)
        digest &+= checksums.digest(of: number)
    }

    /// Lets the disk fetch all children at once when the store is opened with a cold page cache.
    private func prefetchChildren(of page: TreePage) {
        var index: Int = 0
        while index < page.count {
            let first: Int = page[index].child
            var count: Int = 1
            while index + count < page.count, page[index + count].child == first + count { count += 1 }
            if first <= lastPage {
                posix_fadvise(
                    descriptor, off_t(first * pageBytes), off_t(count * pageBytes), POSIX_FADV_WILLNEED)
            }
            index += count
        }
    }

    // MARK: Replaced pages

    /// The checksums of these pages stay in the table for readers of earlier commits. LMDB has just read the pages
    /// from the memory map, so reading them there again costs neither a copy nor resident memory.
    private mutating func remove(_ number: Int, in mapped: MappedPages) throws {
        guard !retained.contains(number) else { return }
        let page: TreePage = try verified(number, at: mapped.start + number * pageBytes)
        if let count = page.overflowPages(number: number) {
            // LMDB has copied nothing from the other pages of the value.
            for page in number..<number + count { forget(page) }
            return
        }
        forget(number)
        for index in 0..<page.count {
            let node: TreeNode = page[index]
            if page.isBranch {
                try remove(node.child, in: mapped)
            } else if node.hasOverflow {
                try remove(node.overflowPage, in: mapped)
            } else if node.isTable, node.tableRoot != -1 {
                try remove(node.tableRoot, in: mapped)
            }
        }
    }

    private mutating func forget(_ number: Int) {
        pagesInUse.remove(number)
        digest &-= checksums.digest(of: number)
    }

    // MARK: Reading

    private func verified(_ number: Int, at start: UnsafeRawPointer) throws -> TreePage {
        guard checksums.matches(start, page: number) else { throw StoreError(checksumOf: number, in: path) }
        return TreePage(start: start)
    }

    /// Unlike the memory map, `pread` reports an unreadable sector as an error and adds nothing to resident memory.
    private func read(_ number: Int, into buffer: UnsafeMutableRawBufferPointer) throws -> UnsafeRawPointer {
        let count: Int = pread(descriptor, buffer.baseAddress, buffer.count, off_t(number * pageBytes))
        guard count == buffer.count, let start = buffer.baseAddress else {
            let cause: String = count < 0 ? String(cString: strerror(errno)) : "the file is truncated"
            throw StoreError(.damaged, "cannot read page \(number) of \(path): \(cause)")
        }
        return UnsafeRawPointer(start)
    }

    private func damage(at number: Int) -> StoreError {
        StoreError(.damaged, "\(path) has an invalid tree structure at page \(number)")
    }
}

extension StoreError {
    init(checksumOf page: Int, in path: String) {
        self.init(.damaged, "page \(page) of \(path) does not match its checksum")
    }
}
