/// Decides which pages to read ahead in a data file that is larger than the memory.
///
/// The kernel reads up to several hundred KiB around every page fault. For scattered values that multiplies the disk
/// reads, and evicts the index. So the kernel's read-ahead is turned off for such a file, and this takes its place
/// for reads that do move forward through the file.
struct ReadAhead {
    private struct Run {
        /// The page after the last one that was read.
        var next: Int = -1
        var pagesRead: Int = 0
        var requestedUpTo: Int = 0
        var lastUse: Int = 0
    }

    /// A scan alternates between the leaves of two tables and their values, which lie in different places.
    private static let runCount: Int = 8
    private static let maxGapPages: Int = 16
    private static let maxWindowPages: Int = 128

    private var runs: [Run] = Array(repeating: Run(), count: runCount)
    private var uses: Int = 0

    /// The pages to request from the disk before `pages` are read; nil if their page faults do as well.
    mutating func request(before pages: Range<Int>) -> Range<Int>? {
        uses += 1
        let index: Int = runIndex(continuedAt: pages.lowerBound)
        // The window is never larger than what the run has read, which bounds the waste.
        let window: Int = min(runs[index].pagesRead, Self.maxWindowPages)
        runs[index].next = pages.upperBound
        runs[index].pagesRead += pages.count
        runs[index].lastUse = uses
        guard pages.upperBound + window / 2 > runs[index].requestedUpTo else { return nil }
        let wanted: Range<Int> = max(pages.lowerBound, runs[index].requestedUpTo)..<pages.upperBound + window
        runs[index].requestedUpTo = wanted.upperBound
        return wanted.count > 1 ? wanted : nil
    }

    /// If no run ends just before the page, a new run replaces the least recently used one.
    private mutating func runIndex(continuedAt page: Int) -> Int {
        var oldest: Int = 0
        for index: Int in runs.indices {
            if runs[index].next >= 0, (0...Self.maxGapPages).contains(page - runs[index].next) {
                return index
            }
            if runs[index].lastUse < runs[oldest].lastUse { oldest = index }
        }
        runs[oldest] = Run()
        return oldest
    }
}
