import CXXHash
import Coordination
import Glibc

/// A checksum in memory for each page of the data file: 31 bits of XXH3, and one bit for the kind of page.
///
/// The table never moves, so readers use it without a lock. An entry changes only when LMDB reuses the page, and
/// LMDB does not reuse a page that a reader can reach.
final class PageChecksums: @unchecked Sendable {
    let pageBytes: Int
    private let entries: UnsafeMutablePointer<UInt32>
    private let reservedBytes: Int
    private var usableBytes: Int = 0

    private static let growthBytes: Int = 1 << 16

    /// Reserves addresses for the pages of a memory map of `mapBytes`. They take no memory until they are used.
    init(pageBytes: Int, mapBytes: Int) throws {
        self.pageBytes = pageBytes
        reservedBytes = (mapBytes / pageBytes * 4 / Self.growthBytes + 1) * Self.growthBytes
        let start: UnsafeMutableRawPointer? = mmap(
            nil, reservedBytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0)
        guard let start, start != MAP_FAILED else {
            throw StoreError(system: "reserving memory for the checksums of", StoreDirectory.dataName)
        }
        entries = start.assumingMemoryBound(to: UInt32.self)
    }

    deinit { munmap(entries, reservedBytes) }

    /// Makes the entries up to `lastPage` usable. Only the writer calls this.
    func grow(to lastPage: Int) throws {
        guard (lastPage + 1) * 4 > usableBytes else { return }
        let wanted: Int = (lastPage * 4 / Self.growthBytes + 1) * Self.growthBytes
        guard wanted <= reservedBytes, mprotect(entries, wanted, PROT_READ | PROT_WRITE) == 0 else {
            throw StoreError(.failed, "cannot allocate memory for the checksums of \(lastPage + 1) pages")
        }
        usableBytes = wanted
    }

    subscript(page: Int) -> UInt32 {
        get { entries[page] }
        set { entries[page] = newValue }
    }

    /// The memory of these entries, which must be usable.
    func bytes(of pages: Range<Int>) -> UnsafeMutableRawBufferPointer {
        UnsafeMutableRawBufferPointer(start: entries + pages.lowerBound, count: 4 * pages.count)
    }

    /// The checksum of a branch or leaf page leaves out its unused bytes. It is always even.
    @inline(__always)
    func checksum(ofTreePage start: UnsafeRawPointer) -> UInt32 {
        let page = TreePage(start: start)
        let nodesStart: Int = min(page.nodesStart, pageBytes)
        let head: UInt64 = XXH3_64bits(start, max(TreePage.headerBytes, min(page.offsetsEnd, nodesStart)))
        let nodes: UInt64 = xxh3_64bits_fastest(start + nodesStart, pageBytes &- nodesStart)
        return UInt32(truncatingIfNeeded: head >> 32 ^ nodes) & ~1
    }

    /// The checksum of one page of a large value. It is always odd.
    @inline(__always)
    func checksum(ofOverflowPage start: UnsafeRawPointer) -> UInt32 {
        UInt32(truncatingIfNeeded: xxh3_64bits_fastest(start, pageBytes)) | 1
    }

    /// Whether the bytes at `start` are what was written to the page.
    @inline(__always)
    func matches(_ start: UnsafeRawPointer, page: Int) -> Bool {
        let expected: UInt32 = entries[page]
        return expected == (expected & 1 == 0 ? checksum(ofTreePage: start) : checksum(ofOverflowPage: start))
    }

    /// The page's share of the store's digest, which is the sum over all pages in use. This is a stored format.
    func digest(of page: Int) -> UInt64 {
        let words: (UInt64, UInt64) = (UInt64(page).littleEndian, UInt64(entries[page]).littleEndian)
        return withUnsafeBytes(of: words) { XXH3_64bits($0.baseAddress, $0.count) }
    }
}
