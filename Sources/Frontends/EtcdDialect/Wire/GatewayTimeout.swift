/// The header `Grpc-Timeout` of a request to the gateway, which reads it more freely than gRPC does.
enum GatewayTimeout: Equatable {
    /// The time is over when the request comes.
    case over
    case nanoseconds(Int64)
    /// None was given, or zero, which counts as none.
    case unlimited
    case malformed

    init(_ text: String?) {
        guard let text, !text.isEmpty else {
            self = .unlimited
            return
        }
        let units: [Character: Int64] = [
            "H": 3_600_000_000_000, "M": 60_000_000_000, "S": 1_000_000_000, "m": 1_000_000, "u": 1_000,
            "n": 1,
        ]
        // One of the digits' signs is allowed, nothing else.
        guard let unit = units[text.last!], let count = Int64(text.dropLast()) else {
            self = .malformed
            return
        }
        let (span, isLong) = count.multipliedReportingOverflow(by: unit)
        if count < 0 {
            self = .over
        } else {
            self = count == 0 || isLong ? .unlimited : .nanoseconds(span)
        }
    }
}
