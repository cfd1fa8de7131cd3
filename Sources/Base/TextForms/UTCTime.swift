/// A second in the Gregorian calendar, and the formats in which protocols write it.
///
/// It needs neither the C library, which this layer may not import, nor Foundation's formatters, which would link ICU.
package struct UTCTime: Sendable {
    private static let weekdays: [String] = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"]
    private static let months: [String] = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]

    private let year, month, day, hour, minute, second: Int
    private let weekday: String

    package init(unixSeconds: Int) {
        let (days, seconds): (Int, Int) = Self.divide(unixSeconds, by: 86_400)
        (hour, minute, second) = (seconds / 3600, seconds / 60 % 60, seconds % 60)
        weekday = Self.weekdays[Self.divide(days, by: 7).remainder]
        // The calendar repeats after 400 years, or 146,097 days. The estimate is at most two years too late.
        var year: Int = 1971 + Self.divide(days * 400, by: 146_097).quotient
        while Self.days(until: year, 1) > days { year -= 1 }
        var month: Int = 12
        while Self.days(until: year, month) > days { month -= 1 }
        (self.year, self.month, day) = (year, month, days - Self.days(until: year, month) + 1)
    }

    /// The inverse of `init(unixSeconds:)`. As with `timegm`, a field beyond its range carries into the next larger one.
    package static func unixSeconds(year: Int, month: Int, day: Int, hour: Int, minute: Int, second: Int)
        -> Int
    {
        (days(until: year, month) + day - 1) * 86_400 + hour * 3600 + minute * 60 + second
    }

    /// Nil unless the text is exactly what `compact` writes for a year of four digits.
    package static func unixSeconds(compact text: some StringProtocol) -> Int? {
        let bytes: [UInt8] = Array(text.utf8)
        guard bytes.count == 16 else { return nil }
        func number(_ range: Range<Int>) -> Int { Int(String(decoding: bytes[range], as: UTF8.self)) ?? 0 }
        let seconds: Int = unixSeconds(
            year: number(0..<4), month: number(4..<6), day: number(6..<8), hour: number(9..<11),
            minute: number(11..<13), second: number(13..<15))
        return UTCTime(unixSeconds: seconds).compact == text ? seconds : nil
    }

    /// `2026-01-02T15:04:05Z`.
    package var rfc3339: String { "\(date(separator: "-"))T\(time(separator: ":"))Z" }

    /// `2026-01-02T15:04:05.007Z` for the fraction 7 with 3 digits.
    package func rfc3339(fraction: Int, digits: Int) -> String {
        "\(date(separator: "-"))T\(time(separator: ":")).\(Self.padded(fraction, to: digits))Z"
    }

    /// `20260102T150405Z`, which sorts as text and which S3's signatures use.
    package var compact: String { "\(date(separator: ""))T\(time(separator: ""))Z" }

    /// `Fri, 02 Jan 2026 15:04:05 GMT` (RFC 9110, section 5.6.7).
    package var http: String {
        "\(weekday), \(Self.padded(day)) \(Self.months[month - 1]) \(year) \(time(separator: ":")) GMT"
    }

    /// `Fri Jan 02 15:04:05 UTC 2026`, as `java.util.Date` writes it.
    package var java: String {
        "\(weekday) \(Self.months[month - 1]) \(Self.padded(day)) \(time(separator: ":")) UTC \(year)"
    }

    private func date(separator: String) -> String {
        "\(year)\(separator)\(Self.padded(month))\(separator)\(Self.padded(day))"
    }

    private func time(separator: String) -> String {
        "\(Self.padded(hour))\(separator)\(Self.padded(minute))\(separator)\(Self.padded(second))"
    }

    private static func padded(_ number: Int, to width: Int = 2) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
    }

    /// The days from 1970-01-01 to the first day of a month.
    private static func days(until year: Int, _ month: Int) -> Int {
        // Years are counted from March, so that the leap day comes last and every five months have 153 days.
        let (years, months): (Int, Int) = divide(year * 12 + month - 3, by: 12)
        let (cycles, rest): (Int, Int) = divide(years, by: 400)
        return cycles * 146_097 + rest * 365 + rest / 4 - rest / 100 + (153 * months + 2) / 5 - 719_468
    }

    /// Rounds down, so that the remainder is never negative.
    private static func divide(_ number: Int, by divisor: Int) -> (quotient: Int, remainder: Int) {
        let (quotient, remainder): (Int, Int) = number.quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? (quotient - 1, remainder + divisor) : (quotient, remainder)
    }
}
