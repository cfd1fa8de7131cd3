/// Spans as Go's `time` package writes them: `300ms`, `1.5h`, `2h45m`.
public enum GoDuration {
    private static let units: [(name: String, nanoseconds: UInt64)] = [
        ("ns", 1), ("us", 1_000), ("µs", 1_000), ("μs", 1_000), ("ms", 1_000_000), ("s", 1_000_000_000),
        ("m", 60_000_000_000), ("h", 3_600_000_000_000),
    ]

    /// Returns nil if the text is not a duration or does not fit into 64 bits. The result is exact, except
    /// that fractions of a nanosecond are dropped.
    public static func nanoseconds(_ text: String) -> Int64? {
        var rest = Array(text.utf8)[...]
        let isNegative = rest.first == UInt8(ascii: "-")
        if isNegative || rest.first == UInt8(ascii: "+") { rest.removeFirst() }
        guard !rest.elementsEqual("0".utf8) else { return 0 }
        var sum: Int128 = 0
        repeat {
            guard let term = takeTerm(from: &rest) else { return nil }
            sum += term
            guard sum <= Int64.min.magnitude else { return nil }
        } while !rest.isEmpty
        return Int64(exactly: isNegative ? -sum : sum)
    }

    /// Removes one number and its unit from the front of `rest`, and returns their value in nanoseconds.
    private static func takeTerm(from rest: inout ArraySlice<UInt8>) -> Int128? {
        func isDigit(_ byte: UInt8) -> Bool { byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9") }
        func take(while belongs: (UInt8) -> Bool) -> ArraySlice<UInt8> {
            let taken = rest.prefix(while: belongs)
            rest = rest[taken.endIndex...]
            return taken
        }
        let whole = take(while: isDigit)
        var fraction: ArraySlice<UInt8> = []
        if rest.first == UInt8(ascii: ".") {
            rest.removeFirst()
            fraction = take(while: isDigit)
        }
        let name = take { !isDigit($0) && $0 != UInt8(ascii: ".") }
        guard !whole.isEmpty || !fraction.isEmpty,
            let count = whole.isEmpty ? 0 : UInt64(String(decoding: whole, as: UTF8.self)),
            let unit = units.first(where: { name.elementsEqual($0.name.utf8) })?.nanoseconds
        else { return nil }
        // From the last digit to the first, the partial result stays below one unit for any number of digits.
        var part: UInt64 = 0
        for digit in fraction.reversed() { part = (part + UInt64(digit - UInt8(ascii: "0")) * unit) / 10 }
        return Int128(count) * Int128(unit) + Int128(part)
    }

    /// As Go prints it, in whole milliseconds: `1h0m0s`, `1m30s`, `0s`, `250ms`.
    public static func text(_ nanoseconds: Int64) -> String {
        let milliseconds = nanoseconds / 1_000_000
        return (milliseconds < 0 ? "-" : "") + text(milliseconds: milliseconds.magnitude)
    }

    private static func text(milliseconds: UInt64) -> String {
        guard milliseconds >= 1000 || milliseconds == 0 else { return "\(milliseconds)ms" }
        let (hours, minutes) = (milliseconds / 3_600_000, milliseconds / 60_000 % 60)
        var seconds = "\(milliseconds / 1000 % 60)"
        if milliseconds % 1000 > 0 {
            let digits = "\(1000 + milliseconds % 1000)".dropFirst()
            seconds += "." + digits.prefix(through: digits.lastIndex { $0 != "0" }!)
        }
        if hours > 0 { return "\(hours)h\(minutes)m\(seconds)s" }
        return minutes > 0 ? "\(minutes)m\(seconds)s" : "\(seconds)s"
    }
}
