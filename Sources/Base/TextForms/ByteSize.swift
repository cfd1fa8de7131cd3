/// Sizes as people write them in settings: `4096`, `100MB`, `1.5 GiB`, `512m`.
package enum ByteSize {
    /// K, M, G and T are powers of 1024, in either case and with or without `B`, `i` or `iB`.
    ///
    /// Returns nil if the text is no size or the result does not fit. A fraction needs one of those units, and has at
    /// most nine digits.
    package static func bytes(_ text: some StringProtocol) -> Int? {
        if let bytes = Int(text) { return bytes < 0 ? nil : bytes }
        let number = String(text.prefix { $0.isNumber || $0 == "." })
        let parts: [Substring] = number.split(separator: ".", omittingEmptySubsequences: false)
        let decimals: Int = parts.count > 1 ? parts[1].count : 0
        guard let unit: Int = unit(text.dropFirst(number.count).drop { $0 == " " }),
            parts.count <= (unit > 1 ? 2 : 1), decimals <= 9, let digits = UInt64(parts.joined())
        else { return nil }
        var bytes = Int128(digits) * Int128(unit)
        for _ in 0..<decimals { bytes /= 10 }
        // Zero often means no limit, so a tiny size must not be rounded to it.
        return bytes == 0 && digits > 0 ? nil : Int(exactly: bytes)
    }

    private static func unit(_ text: some StringProtocol) -> Int? {
        let name: String = text.uppercased()
        guard let letter: Character = name.first, name != "B" else { return 1 }
        guard let index: Int = Array("KMGT").firstIndex(of: letter),
            ["", "B", "I", "IB"].contains(name.dropFirst())
        else { return nil }
        return 1 << (10 * (index + 1))
    }
}
