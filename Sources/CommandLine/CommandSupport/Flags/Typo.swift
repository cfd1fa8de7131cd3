/// Recognizes a mistyped name of a setting.
///
/// The rule is narrower than the one for suggestions, because a match stops the start.
package enum Typo {
    /// Whether the two names differ only in letter case and in at most one inserted, missing, replaced or
    /// transposed character. Characters outside ASCII do not count, because many are invisible and no name has one.
    package static func isTypo(_ written: String, of name: String) -> Bool {
        var (first, second) = (
            written.lowercased().utf8.filter { $0 < 0x80 }[...], Array(name.lowercased().utf8)[...]
        )
        while !first.isEmpty, first.first == second.first {
            (first, second) = (first.dropFirst(), second.dropFirst())
        }
        while !first.isEmpty, first.last == second.last {
            (first, second) = (first.dropLast(), second.dropLast())
        }
        return max(first.count, second.count) <= 1
            || first.count == 2 && first.elementsEqual(second.reversed())
    }
}
