// Conversions between the HTTP API's JSON and the Go structures that Consul encodes in MessagePack.
extension JSONValue {
    /// A Go structure without its empty fields, and with its durations as text.
    package var inAPIForm: JSONValue { ConsulStateImport.inAPIForm(self) }

    /// The RFC 3339 form of a time in Go's binary form. It is null for Go's zero time, and nil if the bytes are invalid.
    package init?(goTime bytes: [UInt8]) {
        guard let seconds: Int64 = JSONValue.bytes(bytes).goTime, seconds < 1 << 37 else { return nil }
        self = seconds == 0 ? .null : .text(Timestamp.text(UInt64(clamping: seconds)))
    }

    /// Go's binary form of an RFC 3339 time: a version, the seconds since the year 1, nanoseconds, and -1 for UTC.
    package var goTimeBytes: [UInt8] {
        var seconds: UInt64 = 0
        if case .text(let text) = self, let unix: UInt64 = Timestamp.seconds(text) {
            seconds = unix + 62_135_596_800
        }
        var bytes: [UInt8] = [1]
        withUnsafeBytes(of: seconds.bigEndian) { bytes += $0 }
        return bytes + [0, 0, 0, 0, 0xFF, 0xFF]
    }
}
