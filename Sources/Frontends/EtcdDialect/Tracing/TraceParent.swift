import Tracing

/// Where a span stands in a trace, as the header `traceparent` has it (W3C Trace Context, section 3.2).
struct TraceParent: Hashable, Sendable {
    var traceID: (high: UInt64, low: UInt64)
    var spanID: UInt64
    var isSampled: Bool

    init(traceID: (high: UInt64, low: UInt64), spanID: UInt64, isSampled: Bool) {
        self.traceID = traceID
        self.spanID = spanID
        self.isSampled = isSampled
    }

    /// `00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01`. Nil for what the standard has everybody pass over.
    init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count >= 4, parts.map(\.utf8.count).starts(with: [2, 32, 16, 2]), parts[0] != "ff",
            parts.count == 4 || parts[0] != "00",
            let high = UInt64(parts[1].prefix(16), radix: 16),
            let low = UInt64(parts[1].suffix(16), radix: 16),
            let span = UInt64(parts[2], radix: 16), let flags = UInt8(parts[3], radix: 16), high | low != 0,
            span != 0
        else { return nil }
        self.init(traceID: (high, low), spanID: span, isSampled: flags & 1 == 1)
    }

    var text: String {
        func hex(_ number: UInt64) -> String {
            let digits = String(number, radix: 16)
            return String(repeating: "0", count: 16 - digits.count) + digits
        }
        return "00-\(hex(traceID.high))\(hex(traceID.low))-\(hex(spanID))-0\(isSampled ? 1 : 0)"
    }

    static func == (a: TraceParent, b: TraceParent) -> Bool {
        a.traceID == b.traceID && a.spanID == b.spanID && a.isSampled == b.isSampled
    }

    func hash(into hasher: inout Hasher) { hasher.combine(spanID) }

    static let header = "traceparent"
}

extension ServiceContext {
    private enum Key: InstrumentationContextKey { typealias Value = TraceParent }

    var traceParent: TraceParent? {
        get { self[Key.self] }
        set { self[Key.self] = newValue }
    }
}
