extension Range<Int> {
    /// Binary search: the first index for which `isBefore` is false, or `upperBound` if there is none. All indexes for
    /// which it is true must come first.
    @inlinable @inline(__always) package func partitionPoint(_ isBefore: (Int) -> Bool) -> Int {
        var (low, high) = (lowerBound, upperBound)
        while low < high {
            let middle = (low + high) / 2
            if isBefore(middle) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

extension Array {
    /// In an array that is sorted by `key`: where the one element with that key stands, or the empty range where it would.
    @inlinable package func sortedRange<Key: Comparable>(of wanted: Key, by key: (Element) -> Key) -> Range<
        Int
    > {
        let low: Int = indices.partitionPoint { key(self[$0]) < wanted }
        return low..<(low < count && key(self[low]) == wanted ? low + 1 : low)
    }
}
