/// Limits the stored data that one command or read-only transaction copies into its response.
///
/// Read results are the ranges, previous values and records that a command returns. They never influence what
/// the command writes or whether it succeeds, so members may use different budgets for the same log entry.
/// Only the member whose client is waiting uses an open budget.
public struct ResponseBudget: Sendable {
    /// The largest response of a transaction or deletion, in bytes.
    public static let defaultLimitBytes: Int = 64 << 20
    /// Each result counts this much in addition to its key and value, because an empty result needs memory
    /// too.
    public static let overheadBytesPerResult: Int = 256

    /// The budget for a command that no client of this member is waiting for. It admits no result.
    public static let unwanted = ResponseBudget(limitBytes: 0, isWanted: false)

    public let limitBytes: Int
    public let isWanted: Bool
    public private(set) var usedBytes: Int = 0
    /// Whether a wanted result was left out. The response is then incomplete and must not be sent.
    public private(set) var isExceeded: Bool = false

    public init(limitBytes: Int = ResponseBudget.defaultLimitBytes) {
        self.init(limitBytes: limitBytes, isWanted: true)
    }

    private init(limitBytes: Int, isWanted: Bool) {
        self.limitBytes = limitBytes
        self.isWanted = isWanted
    }

    /// Whether reading another result can still be useful.
    var isOpen: Bool { isWanted && !isExceeded }

    /// Charges one result of `bytes` bytes and returns whether it may be added to the response.
    mutating func admit(bytes: Int) -> Bool {
        guard isOpen else { return false }
        record(bytes: bytes)
        isExceeded = usedBytes > limitBytes
        return !isExceeded
    }

    /// Charges a result that is part of the outcome at every member and therefore cannot be left out.
    mutating func record(bytes: Int) { usedBytes += bytes + Self.overheadBytesPerResult }
}
