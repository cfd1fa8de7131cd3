/// A set of page numbers, with one bit for each page of the file.
struct PageSet: Sendable {
    private var words: [UInt64] = []
    private(set) var count: Int = 0

    init() {}

    init(words: [UInt64]) {
        self.words = words
        count = words.reduce(0) { $0 + $1.nonzeroBitCount }
    }

    static func wordCount(upTo lastPage: Int) -> Int { lastPage >> 6 + 1 }

    /// The bits of all pages up to `lastPage`, which is at least the highest page of the set.
    func words(upTo lastPage: Int) -> [UInt64] {
        let count: Int = Self.wordCount(upTo: lastPage)
        return Array(words.prefix(count)) + repeatElement(0, count: max(0, count - words.count))
    }

    func contains(_ page: Int) -> Bool { page >> 6 < words.count && words[page >> 6] & Self.bit(page) != 0 }

    mutating func insert(_ page: Int) {
        guard !contains(page) else { return }
        while page >> 6 >= words.count { words.append(0) }
        words[page >> 6] |= Self.bit(page)
        count += 1
    }

    mutating func remove(_ page: Int) {
        guard contains(page) else { return }
        words[page >> 6] &= ~Self.bit(page)
        count -= 1
    }

    private static func bit(_ page: Int) -> UInt64 { 1 &<< UInt64(truncatingIfNeeded: page) }
}
