import TextForms

extension RequestFields {
    /// As it is told; a number is one of nanoseconds.
    package func span(_ name: String) throws(ConsulFault) -> String {
        if case .number(let text)? = value[name] { return text + "ns" }
        return try text(name) ?? ""
    }

    /// Rounded up, as none means that there is no such time.
    package func milliseconds(_ name: String) throws(ConsulFault) -> UInt64 {
        switch value[name] {
        case nil, .null, .text(""): return 0
        case .number(let text): return UInt64((min(max(0, Double(text) ?? 0), 9e18) / 1e6).rounded(.up))
        case .text(let text):
            guard let span = GoDuration.nanoseconds(text) else {
                throw ConsulFault(.badRequest, "Request decode failed: time: invalid duration \"\(text)\"")
            }
            return (UInt64(max(0, span)) + 999_999) / 1_000_000
        default: throw ConsulFault(.badRequest, "Request decode failed: \(name) is not a duration")
        }
    }
}
