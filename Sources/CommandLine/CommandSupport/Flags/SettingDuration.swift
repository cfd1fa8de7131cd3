import TextForms

/// Durations in Synod's own settings: Go's form, plus `d` for 24 hours and `w` for 7 days, as in `1d12h` or `1h 30m`.
///
/// The APIs and Consul's configuration files use `GoDuration`, as their originals do.
package enum SettingDuration {
    /// Returns nil if the text is no duration or does not fit into 64 bits, which hold 292 years.
    package static func nanoseconds(_ text: String) -> Int64? {
        var rest: Substring = trimmed(text)[...]
        if let nanoseconds: Int64 = GoDuration.nanoseconds(String(rest)) { return nanoseconds }
        func take(while belongs: (Character) -> Bool) -> String {
            let taken: Substring = rest.prefix(while: belongs)
            rest = rest[taken.endIndex...].drop { $0 == " " }
            return String(taken)
        }
        var sum: Int128 = 0
        repeat {
            let number: String = take { $0.isNumber || $0 == "." }
            let unit: String = take(while: \.isLetter)
            let hours: Int128? = ["d": 24, "w": 168][unit]
            guard !unit.isEmpty,
                let term: Int64 = GoDuration.nanoseconds(number + (hours == nil ? unit : "h"))
            else { return nil }
            sum += Int128(term) * (hours ?? 1)
        } while !rest.isEmpty
        return Int64(exactly: sum)
    }

    /// The same duration in a form that `GoDuration` reads. A text that has such a form stays as it is.
    static func inGoSyntax(_ text: String) -> String? {
        guard GoDuration.nanoseconds(text) == nil else { return text }
        return nanoseconds(text).map { $0.isMultiple(of: 1_000_000) ? GoDuration.text($0) : "\($0)ns" }
    }
}
