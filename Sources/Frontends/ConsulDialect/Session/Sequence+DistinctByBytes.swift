extension Sequence<String> {
    /// The strings in their order, without repetitions. Unlike `Set<String>`, it keeps strings apart that
    /// differ only in Unicode normal form, as the catalog does.
    func distinctByBytes() -> [String] {
        var seen: Set<[UInt8]> = []
        return filter { seen.insert(Array($0.utf8)).inserted }
    }
}
