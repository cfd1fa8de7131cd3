import Glibc

/// Files beside a large store that hold its page checksums, so that a start need not read the whole store.
///
///     checksums          4 bytes for each page, in the byte order of the machine
///     pages.0, pages.1   one bit for each page in use; flushes write these two files in turn
///
/// The files are never synced and have no checksum of their own. A start uses them only if they yield the digest that
/// the flush has recorded in `point`. Files that are stale, torn or damaged therefore cost time and nothing else.
///
/// A crash during a flush leaves them valid for the previous flush: that one has the other bitmap, and the checksums of
/// its pages cannot change before the new flush is durable.
struct ChecksumCache: Sendable {
    /// The unit in which checksums are rewritten.
    static let pagesPerBlock: Int = 1024

    let directory: String
    /// A smaller store has no such files.
    let leastStoreBytes: Int

    /// Without this file, the next start verifies every page.
    var checksumsPath: String { "\(directory)/checksums" }

    private func bitmapPath(_ sequence: UInt64) -> String { "\(directory)/pages.\(sequence % 2)" }

    /// Returns the pages that were in use at the flush with this number, and fills in their checksums. The caller
    /// must compare the result with the flush's digest.
    func load(flush sequence: UInt64, lastPage: Int, into checksums: PageChecksums) -> PageSet? {
        guard (lastPage + 1) * checksums.pageBytes >= leastStoreBytes else { return nil }
        var words: [UInt64] = [UInt64](repeating: 0, count: PageSet.wordCount(upTo: lastPage))
        guard words.withUnsafeMutableBytes({ Self.read(bitmapPath(sequence), into: $0) }),
            Self.read(checksumsPath, into: checksums.bytes(of: 0..<lastPage + 1))
        else { return nil }
        return PageSet(words: words)
    }

    /// Returns false if a write has failed, as on a full disk.
    ///
    /// - Parameter blocks: the blocks whose checksums the file may lack.
    func save(
        flush sequence: UInt64, lastPage: Int, pages: PageSet, _ checksums: PageChecksums, blocks: PageSet
    ) -> Bool {
        let file: Int32 = open(checksumsPath, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { return false }
        defer { close(file) }
        // A file that is new, or was deleted meanwhile, lacks more than the changed blocks.
        let storedPages: Int = Int(lseek(file, 0, SEEK_END)) / 4
        for block: Int in 0...lastPage / Self.pagesPerBlock {
            let first: Int = block * Self.pagesPerBlock
            let range: Range<Int> = first..<min(first + Self.pagesPerBlock, lastPage + 1)
            guard blocks.contains(block) || range.upperBound > storedPages else { continue }
            guard Self.write(UnsafeRawBufferPointer(checksums.bytes(of: range)), to: file, at: 4 * first)
            else { return false }
        }
        let bitmap: Int32 = open(bitmapPath(sequence), O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard bitmap >= 0 else { return false }
        defer { close(bitmap) }
        return pages.words(upTo: lastPage).withUnsafeBytes { Self.write($0, to: bitmap, at: 0) }
    }

    /// Makes the next start verify every page.
    func discard() { unlink(checksumsPath) }

    private static func read(_ path: String, into bytes: UnsafeMutableRawBufferPointer) -> Bool {
        let file: Int32 = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return false }
        defer { close(file) }
        return pread(file, bytes.baseAddress, bytes.count, 0) == bytes.count
    }

    private static func write(_ bytes: UnsafeRawBufferPointer, to file: Int32, at offset: Int) -> Bool {
        pwrite(file, bytes.baseAddress, bytes.count, off_t(offset)) == bytes.count
    }
}
