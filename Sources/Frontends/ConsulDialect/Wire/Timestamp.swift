import Glibc
import TextForms

/// A time as JSON has it (RFC 3339): `2026-01-31T08:05:09Z`.
enum Timestamp {
    /// Seconds since 1970.
    static var now: UInt64 { UInt64(max(0, time(nil))) }

    /// Nil for what is no time, or before 1970.
    static func seconds(_ text: String) -> UInt64? {
        var rest = Array(text.utf8)[...]
        func number(_ digits: Int, then end: Unicode.Scalar? = nil) -> Int? {
            let found = rest.prefix(digits)
            rest = rest.dropFirst(digits)
            guard found.count == digits, found.allSatisfy({ (0x30...0x39).contains($0) }) else { return nil }
            if let end, rest.popFirst() != UInt8(ascii: end) { return nil }
            return found.reduce(0) { $0 * 10 + Int($1 - 0x30) }
        }
        guard let year = number(4, then: "-"), let month = number(2, then: "-"),
            let day = number(2, then: "T"),
            let hour = number(2, then: ":"), let minute = number(2, then: ":"), let second = number(2),
            1...12 ~= month, 1...31 ~= day, hour < 24, minute < 60, second <= 60
        else { return nil }
        let seconds = UTCTime.unixSeconds(
            year: year, month: month, day: day, hour: hour, minute: minute, second: second)
        if rest.first == UInt8(ascii: ".") { rest = rest.dropFirst().drop { (0x30...0x39).contains($0) } }
        switch rest.popFirst() {
        case UInt8(ascii: "Z"), UInt8(ascii: "z"): return rest.isEmpty ? UInt64(exactly: seconds) : nil
        case let sign? where sign == UInt8(ascii: "+") || sign == UInt8(ascii: "-"):
            guard let hours = number(2, then: ":"), let minutes = number(2), rest.isEmpty else { return nil }
            let ahead = (hours * 60 + minutes) * 60
            return UInt64(exactly: sign == UInt8(ascii: "+") ? seconds - ahead : seconds + ahead)
        default: return nil
        }
    }

    static func text(_ seconds: UInt64) -> String { UTCTime(unixSeconds: Int(clamping: seconds)).rfc3339 }
}
