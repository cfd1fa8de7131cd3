/// Writes a message in the wire format of Protocol Buffers. As in proto3, a field that has its default is left out.
package struct ProtobufWriter {
    package private(set) var bytes: [UInt8] = []

    package init(capacity: Int = 64) { bytes.reserveCapacity(capacity) }

    /// - Parameter always: writes 0 too, as a member of a `oneof` needs it.
    package mutating func write(_ value: UInt64, as field: Int, always: Bool = false) {
        guard always || value != 0 else { return }
        append(UInt64(field) << 3)
        append(value)
    }

    package mutating func write(_ value: Int64, as field: Int, always: Bool = false) {
        write(UInt64(bitPattern: value), as: field, always: always)
    }

    package mutating func write(_ value: Bool, as field: Int) { write(value ? 1 as UInt64 : 0, as: field) }

    package mutating func write(_ value: [UInt8], as field: Int, always: Bool = false) {
        guard always || !value.isEmpty else { return }
        append(UInt64(field) << 3 | 2)
        append(UInt64(value.count))
        bytes.append(contentsOf: value)
    }

    package mutating func write(_ value: String, as field: Int, always: Bool = false) {
        write(Array(value.utf8), as: field, always: always)
    }

    /// Writes a message within the message, also an empty one.
    package mutating func nest(as field: Int, _ body: (inout ProtobufWriter) -> Void) {
        write(Self.message(body), as: field, always: true)
    }

    package static func message(capacity: Int = 64, _ body: (inout ProtobufWriter) -> Void) -> [UInt8] {
        var writer = ProtobufWriter(capacity: capacity)
        body(&writer)
        return writer.bytes
    }

    private mutating func append(_ number: UInt64) {
        var rest = number
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(truncatingIfNeeded: rest))
    }
}
