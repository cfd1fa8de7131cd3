extension Array {
    /// In an array that is sorted by `key`: where the one element with that key stands, or the empty range where it would.
    @inlinable package func sortedRange<Key: Comparable>(of wanted: Key, by key: (Element) -> Key) -> Range<
        Int
    > {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if key(self[middle]) < wanted { low = middle + 1 } else { high = middle }
        }
        return low..<(low < count && key(self[low]) == wanted ? low + 1 : low)
    }
}
