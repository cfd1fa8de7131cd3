/// The range of the counters and timestamps that are accepted from the files of another server.
///
/// Commands increment these numbers and subtract them from each other, so they must stay far from the limits
/// of `Int64`.
enum ImportedNumber {
    static let magnitudeLimit: UInt64 = 1 << 58

    /// Throws `CheckpointError` if the number is out of range. The message calls the number `name`.
    static func check(_ number: Int64, _ name: String) throws {
        guard number.magnitude < magnitudeLimit else {
            throw CheckpointError(.damaged, "the \(name) \(number) in the imported data is out of range")
        }
    }
}
