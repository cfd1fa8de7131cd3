// What programs written for 0.1.0 call.

extension HistoryReader {
    /// There is no bound any more.
    @available(*, deprecated, message: "lines may have any length")
    public static var longestLine: Int { .max }
}
