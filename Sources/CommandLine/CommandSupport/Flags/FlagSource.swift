import Automata

/// Flags by name, with typed accessors.
///
/// `GoSyntax` has checked each value against the kind of its flag and has converted sizes to bytes, so the
/// integer accessors read sizes too. The accessors that throw check the range, and name the flag in the error.
package protocol FlagSource {
    /// What precedes the name of a flag in an error.
    static var dashes: String { get }

    /// Returns nil if the flag has no value.
    func text(_ flag: String) -> String?
}

extension FlagSource {
    package static var dashes: String { "--" }

    /// Returns nil for an empty value too.
    package func nonemptyText(_ flag: String) -> String? { text(flag).flatMap { $0.isEmpty ? nil : $0 } }

    /// The items between commas or line ends.
    package func list(_ flag: String) -> [String] { SettingList.items(text(flag) ?? "") }

    package func bool(_ flag: String) -> Bool? { text(flag).flatMap(GoSyntax.bool) }

    package func isTrue(_ flag: String) -> Bool { bool(flag) == true }

    // MARK: Integers

    /// Returns nil if the flag has no value, or if the value does not fit into the type.
    package func integer<Value: FixedWidthInteger>(_ flag: String) -> Value? {
        text(flag).flatMap { Value($0) }
    }

    /// - Parameters:
    ///   - unit: follows the range in the error, such as `seconds`.
    ///   - standard: applies if the flag has no value.
    package func integer<Value: FixedWidthInteger>(
        _ flag: String, in range: ClosedRange<Value>, unit: String? = nil, default standard: Value? = nil
    ) throws(UsageError) -> Value {
        guard let value: Value = text(flag) == nil ? standard : integer(flag), range.contains(value) else {
            let bounds = "from \(range.lowerBound) to \(range.upperBound)"
            throw invalid(flag, "must be " + bounds + (unit.map { " " + $0 } ?? ""))
        }
        return value
    }

    /// Reads an unsigned flag or a size, neither of which may exceed 32 bits here.
    package func number(_ flag: String, atLeast minimum: Int = 0, atMost maximum: UInt32 = .max)
        throws(UsageError) -> Int
    {
        guard let number: UInt32 = integer(flag), number <= maximum else {
            throw invalid("\(flag)=\(text(flag) ?? "")", "is too large; the maximum is \(maximum)")
        }
        guard number >= minimum else { throw invalid(flag, "must be at least \(minimum)") }
        return Int(number)
    }

    // MARK: Durations

    package func duration(_ flag: String) -> Duration? { nanoseconds(flag).map { .nanoseconds($0) } }

    /// Returns nil for zero and for a negative duration, which turn the setting off.
    package func positiveDuration(_ flag: String) -> Duration? {
        duration(flag).flatMap { $0 > .zero ? $0 : nil }
    }

    /// Reads the interval of a periodic task. Zero turns the task off.
    package func period(_ flag: String) throws(UsageError) -> Duration {
        guard let period: Duration = duration(flag), period == .zero || period >= .seconds(1) else {
            throw invalid(flag, "must be 0, or at least 1s")
        }
        return period
    }

    /// Reads a duration for a deterministic core.
    package func timeSpan(_ flag: String) throws(UsageError) -> TimeSpan {
        guard let count: UInt64 = nanoseconds(flag).flatMap({ UInt64(exactly: $0) }) else {
            throw invalid(flag, "must not be negative")
        }
        return TimeSpan(nanoseconds: count)
    }

    /// Returns nil for zero and for a negative duration, which turn the setting off.
    package func positiveTimeSpan(_ flag: String) -> TimeSpan? {
        nanoseconds(flag).flatMap { $0 > 0 ? TimeSpan(nanoseconds: UInt64($0)) : nil }
    }

    private func nanoseconds(_ flag: String) -> Int64? { text(flag).flatMap(SettingDuration.nanoseconds) }

    private func invalid(_ flag: String, _ problem: String) -> UsageError {
        UsageError(message: "\(Self.dashes)\(flag) \(problem)")
    }
}
