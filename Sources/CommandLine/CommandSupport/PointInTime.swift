import Glibc
import TextForms

/// The value of `--to`: a revision or a time.
package enum PointInTime: Equatable, Sendable {
    case revision(Int64)
    case time(unixMilliseconds: Int64)

    package static let help: String =
        "a revision, a time such as 2026-01-02T15:04:05Z or \"2026-01-02 16:04\" (local time), or a duration such as 10m for "
        + "that long ago"

    package static var nowUnixMilliseconds: Int64 {
        var now: timespec = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        return Int64(now.tv_sec) * 1000 + Int64(now.tv_nsec / 1_000_000)
    }

    package init(_ given: String, now: Int64 = PointInTime.nowUnixMilliseconds) throws(UsageError) {
        let text: String = trimmed(given)
        let duration = String(
            (text.hasSuffix(" ago") ? text.dropLast(4) : text[...]).trimmingPrefix("-"))
        if let revision = Int64(text), revision > 0 {
            self = .revision(revision)
        } else if Int64(text) == nil, let span: Int64 = SettingDuration.nanoseconds(duration), span >= 0 {
            self = .time(unixMilliseconds: max(0, now - span / 1_000_000))
        } else if let seconds: Int = UTCTime.unixSeconds(compact: text.uppercased()), seconds >= 0 {
            // The names of backups have this form.
            self = .time(unixMilliseconds: Int64(seconds) * 1000)
        } else if let time: Int64 = Self.unixMilliseconds(text.uppercased()), time >= 0 {
            self = .time(unixMilliseconds: time)
        } else {
            throw UsageError(message: "--to: expected \(Self.help); found \"\(given)\"", exitCode: 2)
        }
    }

    /// `YYYY-MM-DD`, `T` or a space, `[H]H:MM[:SS[.FRACTION]]`, and optionally `Z`, `UTC` or an offset.
    private static func unixMilliseconds(_ text: String) -> Int64? {
        var rest: Substring = text[...]
        func skip(_ characters: String) -> Bool {
            guard rest.first.map(characters.contains) == true else { return false }
            rest.removeFirst()
            return true
        }
        func number(_ digits: Int, upTo limit: Int32) -> Int32? {
            let taken: Substring = rest.prefix(digits)
            rest = rest.dropFirst(digits)
            return taken.count == digits && taken.allSatisfy(\.isNumber)
                ? Int32(taken).flatMap { $0 <= limit ? $0 : nil } : nil
        }
        guard let year = number(4, upTo: 9999), skip("-"), let month = number(2, upTo: 12), skip("-"),
            let day = number(2, upTo: 31),
            skip("T "), let hour = number(rest.dropFirst().first == ":" ? 1 : 2, upTo: 23), skip(":"),
            let minute = number(2, upTo: 59),
            let second = skip(":") ? number(2, upTo: 59) : 0
        else { return nil }
        var milliseconds: Int64 = 0
        if skip(".,") {
            let digits: Substring = rest.prefix(while: \.isNumber)
            guard !digits.isEmpty, let fraction = Int64((digits + "00").prefix(3)) else { return nil }
            (milliseconds, rest) = (fraction, rest.dropFirst(digits.count))
        }
        var calendar: tm = tm()
        (calendar.tm_year, calendar.tm_mon, calendar.tm_mday) = (year - 1900, month - 1, day)
        (calendar.tm_hour, calendar.tm_min, calendar.tm_sec, calendar.tm_isdst) = (hour, minute, second, -1)
        _ = skip(" ")
        var seconds: Int = rest.isEmpty ? mktime(&calendar) : timegm(&calendar)
        // Both functions move a day that does not exist into another month.
        guard calendar.tm_mon == month - 1 else { return nil }
        if !["", "Z", "UTC", "GMT"].contains(rest) {
            let sign: Int = rest.first == "-" ? -1 : 1
            guard skip("+-"), let hours = number(2, upTo: 23),
                let minutes = skip(":") || !rest.isEmpty ? number(2, upTo: 59) : 0,
                // Go prints the name of the zone after its offset.
                rest.isEmpty || skip(" ") && (3...5).contains(rest.count) && rest.allSatisfy(\.isLetter)
            else { return nil }
            seconds -= sign * Int(hours * 60 + minutes) * 60
        }
        return Int64(seconds) * 1000 + milliseconds
    }
}
