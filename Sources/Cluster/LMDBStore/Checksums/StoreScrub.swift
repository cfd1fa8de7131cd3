import CLinux
import Coordination
import Glibc
import LayeredStore

/// What one step of a scrub found.
package struct ScrubStep: Sendable {
    /// The page at which the next step starts, or nil at the end of the file.
    package var nextPage: Int?
    package var fileBytes: Int = 0
    /// The share of the file that this step and the earlier ones have covered.
    package var progress: Double = 1
    package var verifiedBytes: Int = 0
    /// Pages that were damaged on the disk and were rewritten from an intact copy in the page cache.
    package var rewrittenPages: [Int] = []
}

extension LayeredStore {
    /// The length of the part of the data file that one scrub step covers. A WAL write may wait for that read.
    package static let scrubStepBytes: Int = 256 << 10

    /// Compares the pages in use from `firstPage` on with their checksums. It reads the disk and not the page
    /// cache, if the file system allows that. Throws `.damaged` if there is no intact copy of a page.
    package func scrub(from firstPage: Int) throws -> ScrubStep {
        guard let environment = (dataFile as? LMDBFile)?.environment else { return ScrubStep() }
        let view: ReadView = try environment.takeView()
        defer { environment.giveBack(view) }
        let integrity: StoreIntegrity = environment.integrity
        let (pageBytes, end): (Int, Int) = (environment.pageBytes, integrity.latest.lastPage + 1)
        let range: Range<Int> = min(firstPage, end)..<min(firstPage + Self.scrubStepBytes / pageBytes, end)
        var step = ScrubStep(
            nextPage: range.upperBound < end ? range.upperBound : nil, fileBytes: end * pageBytes,
            progress: Double(range.upperBound) / Double(end))
        let pages: [Int] = try integrity.pagesInUse(among: range)
        guard !pages.isEmpty else { return step }
        let file = try ScrubbedFile(integrity)
        for page in file.mismatches(among: pages) {
            guard file.rewriteFromCache(page) else {
                throw integrity.record(StoreError(checksumOf: page, in: integrity.path))
            }
            step.rewrittenPages.append(page)
        }
        step.verifiedBytes = pages.count * pageBytes
        return step
    }
}

/// A second descriptor of the data file. Linux reports a write error once per descriptor, so an fsync here
/// cannot hide one from the store's own flush.
private final class ScrubbedFile {
    private let integrity: StoreIntegrity
    private let descriptor: Int32
    private let buffer: UnsafeMutableRawPointer
    private var pageBytes: Int { integrity.checksums.pageBytes }

    init(_ integrity: StoreIntegrity) throws {
        let descriptor: Int32 = open(integrity.path, O_RDWR | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw StoreError(.failed, "cannot open \(integrity.path): \(String(cString: strerror(errno)))")
        }
        self.integrity = integrity
        self.descriptor = descriptor
        buffer = .allocate(byteCount: LayeredStore.scrubStepBytes, alignment: integrity.checksums.pageBytes)
    }

    deinit {
        buffer.deallocate()
        close(descriptor)
    }

    /// `pages` is ascending and spans at most one step.
    func mismatches(among pages: [Int]) -> [Int] {
        let first: Int = pages[0]
        guard readFromDisk(first, count: pages[pages.count - 1] + 1 - first) else {
            // The unreadable sector may belong to a page that is not in use.
            return pages.count == 1 ? pages : pages.flatMap { mismatches(among: [$0]) }
        }
        return pages.filter { !integrity.checksums.matches(buffer + ($0 - first) * pageBytes, page: $0) }
    }

    /// Returns whether the disk holds the right bytes afterwards.
    func rewriteFromCache(_ page: Int) -> Bool {
        let offset: off_t = off_t(page * pageBytes)
        _ = linux_pass_by_cache(descriptor, 0)
        return pread(descriptor, buffer, pageBytes, offset) == pageBytes
            && integrity.checksums.matches(buffer, page: page)
            && pwrite(descriptor, buffer, pageBytes, offset) == pageBytes && fdatasync(descriptor) == 0
            && mismatches(among: [page]).isEmpty
    }

    private func readFromDisk(_ first: Int, count: Int) -> Bool {
        let (bytes, offset): (Int, off_t) = (count * pageBytes, off_t(first * pageBytes))
        _ = linux_pass_by_cache(descriptor, 1)
        let result: Int = pread(descriptor, buffer, bytes, offset)
        guard result < 0, errno == EINVAL else { return result == bytes }
        // Some file systems accept O_DIRECT and refuse it only at the read.
        _ = linux_pass_by_cache(descriptor, 0)
        return pread(descriptor, buffer, bytes, offset) == bytes
    }
}
