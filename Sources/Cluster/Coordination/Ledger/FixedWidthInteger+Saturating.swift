extension FixedWidthInteger where Self: UnsignedInteger {
    /// The sum, or the largest value if the sum overflows. A deadline that saturates lies in the far future.
    func saturatingAdding(_ other: Self) -> Self {
        let (sum, overflows) = addingReportingOverflow(other)
        return overflows ? .max : sum
    }
}
