import Coordination

/// Reads the pages of one commit from the memory map, and verifies each before it is used. LMDB's own search is
/// not used for reads, because it follows whatever a damaged page says.
///
/// A page is verified again in every use of the view. Within one use, recently verified pages are remembered,
/// so a batch of requests pays for the upper levels of a tree only once.
final class PageReader {
    private struct Verified {
        var page: Int = 0
        var use: UInt64 = 0
    }

    private static let cacheEntries: Int = 256

    private let integrity: StoreIntegrity
    private let checksums: PageChecksums
    private let map: UnsafeRawPointer
    private let pageBytes: Int
    private let cache: UnsafeMutablePointer<Verified>
    private var use: UInt64 = 0
    private var readAhead = ReadAhead()
    private(set) var snapshot: TreeSnapshot
    /// The leaf of the last lookup in this use. A row is often read and then removed, and rows are often read in order.
    private var lastLeaf: (tree: Int, page: TreePage)?

    init(_ integrity: StoreIntegrity) {
        self.integrity = integrity
        checksums = integrity.checksums
        map = UnsafeRawPointer(integrity.mapped.start)
        pageBytes = checksums.pageBytes
        snapshot = integrity.latest
        cache = .allocate(capacity: Self.cacheEntries)
        cache.initialize(repeating: Verified(), count: Self.cacheEntries)
    }

    deinit { cache.deallocate() }

    /// Call this after the LMDB read transaction has begun.
    func begin() throws {
        snapshot = try integrity.readable()
        use += 1
        lastLeaf = nil
    }

    /// Nil for an empty tree.
    @inline(__always)
    func root(of tree: Int) throws -> TreePage? {
        let root: Int = snapshot.roots[tree]
        return root == -1 ? nil : try page(root)
    }

    @inline(__always)
    func page(_ number: Int) throws -> TreePage { TreePage(start: try verified(number, count: 1)) }

    /// The value of a node of a leaf page.
    @inline(__always)
    func value(of node: TreeNode) throws -> UnsafeRawBufferPointer {
        guard node.hasOverflow else {
            return UnsafeRawBufferPointer(start: node.value, count: node.valueBytes)
        }
        let count: Int = (TreePage.headerBytes + node.valueBytes + pageBytes - 1) / pageBytes
        let start: UnsafeRawPointer = try verified(node.overflowPage, count: count)
        return UnsafeRawBufferPointer(start: start + TreePage.headerBytes, count: node.valueBytes)
    }

    /// The leaf page in which `key` is or would be. Nil for an empty tree.
    @inline(__always)
    func leaf(for key: UnsafeRawBufferPointer, in tree: Int) throws -> TreePage? {
        if let (lastTree, leaf) = lastLeaf, lastTree == tree, leaf.spans(key) { return leaf }
        guard var page = try root(of: tree) else { return nil }
        while page.isBranch { page = try self.page(page[page.branch(for: key)].child) }
        lastLeaf = (tree, page)
        return page
    }

    func value(of key: UnsafeRawBufferPointer, in tree: Int) throws -> UnsafeRawBufferPointer? {
        guard let leaf = try leaf(for: key, in: tree) else { return nil }
        let (index, isExact): (Int, Bool) = leaf.search(key, from: 0)
        return isExact ? try value(of: leaf[index]) : nil
    }

    /// Verifies the pages of the tree below `number`, up to `limit` of them.
    func verifyTree(below number: Int, limit: inout Int) throws {
        let page: TreePage = try page(number)
        limit -= 1
        for index in 0..<page.count where limit > 0 {
            let node: TreeNode = page[index]
            if page.isBranch {
                try verifyTree(below: node.child, limit: &limit)
            } else if node.hasOverflow {
                limit -= 1 + node.valueBytes / pageBytes
                if limit > 0 { _ = try value(of: node) }
            }
        }
    }

    @inline(__always)
    private func verified(_ first: Int, count: Int) throws -> UnsafeRawPointer {
        let entry: UnsafeMutablePointer<Verified> = cache + (first & (Self.cacheEntries - 1))
        if entry.pointee.page != first || entry.pointee.use != use {
            try verify(first, count: count)
            entry.pointee = Verified(page: first, use: use)
        }
        return map + first &* pageBytes
    }

    @inline(never)
    private func verify(_ first: Int, count: Int) throws {
        guard first >= 2, first <= snapshot.lastPage + 1 - count else {
            throw integrity.record(StoreError(checksumOf: first, in: integrity.path))
        }
        if integrity.exceedsMemory, let pages: Range<Int> = readAhead.request(before: first..<first + count) {
            integrity.mapped.prefetch(pages.lowerBound * pageBytes..<pages.upperBound * pageBytes)
        }
        for page in first..<first + count where !checksums.matches(map + page * pageBytes, page: page) {
            throw integrity.record(StoreError(checksumOf: page, in: integrity.path))
        }
    }
}
