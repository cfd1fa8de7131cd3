import CLMDB
import Glibc

/// The data file's pages in the process's address space.
///
/// A point moves every page that it changes, and the system maps a page's neighbours with it. So the resident
/// size would grow to that of the file, with pages that no read needs any more. Unmapped pages stay in the
/// system's cache.
struct MappedPages: @unchecked Sendable {
    let start: UnsafeMutableRawPointer

    /// A larger file stays mapped: a point moves less of it, and requests would map the rest again.
    private static let mostBytes = 256 << 20
    private static let listOfTables: MDB_dbi = 1

    /// The library does not tell where it has mapped the file, but each page begins with its own number.
    /// Nil if that does not lead to a meta page.
    init?(in transaction: OpaquePointer?, pageBytes: Int, lastPage: Int) {
        var stored = MDB_val()
        let code = Array(Environment.longName.utf8).withUnsafeBytes { name in
            var key = MDB_val(name)
            return mdb_get(transaction, Self.listOfTables, &key, &stored)
        }
        guard code == MDB_SUCCESS, let value = stored.mv_data else { return nil }
        let page = value - Int(bitPattern: value) % pageBytes
        let number = page.load(as: Int.self)
        guard (2..<lastPage + 1).contains(number) else { return nil }
        start = page - number * pageBytes
        guard MetaPage(Array(UnsafeRawBufferPointer(start: start, count: MetaPage.bytes))) != nil else {
            return nil
        }
    }

    /// Readers may go on meanwhile: the system maps a page again when it is read.
    func unmap(usedBytes: Int) {
        if usedBytes <= Self.mostBytes { unmapAll(usedBytes: usedBytes) }
    }

    func disableReadAhead(mapBytes: Int) { madvise(start, mapBytes, MADV_RANDOM) }

    /// Starts to read these bytes from the disk, unless they are cached.
    func prefetch(_ bytes: Range<Int>) { madvise(start + bytes.lowerBound, bytes.count, MADV_WILLNEED) }

    func unmapAll(usedBytes: Int) { madvise(start, usedBytes, MADV_DONTNEED) }
}
