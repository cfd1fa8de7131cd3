/// Bytes or JSON that are no message of the expected kind.
package struct MalformedMessage: Error, Hashable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// Reads the fields of a message in the wire format of Protocol Buffers, in the order in which they stand.
package struct ProtobufReader {
    package struct Field {
        package let number: Int
        /// 0 unless the field is a varint.
        package let unsigned: UInt64
        /// Empty unless the field has a length.
        package let contents: ArraySlice<UInt8>

        package var signed: Int64 { Int64(bitPattern: unsigned) }
        package var isSet: Bool { unsigned != 0 }
        package var bytes: [UInt8] { Array(contents) }
        package var text: String { String(decoding: contents, as: UTF8.self) }
    }

    private let bytes: ArraySlice<UInt8>
    private var position: Int

    package init(_ bytes: ArraySlice<UInt8>) {
        self.bytes = bytes
        position = bytes.startIndex
    }

    /// Nil at the end. Fields of a fixed width, which no message here has, are passed over.
    package mutating func next() throws(MalformedMessage) -> Field? {
        while position < bytes.endIndex {
            let tag = try varint()
            let number = Int(truncatingIfNeeded: tag >> 3)
            switch tag & 7 {
            case 0: return Field(number: number, unsigned: try varint(), contents: bytes[position..<position])
            case 2: return Field(number: number, unsigned: 0, contents: try take(try varint()))
            case 1: _ = try take(8)
            case 5: _ = try take(4)
            default: throw MalformedMessage("field \(number) has the unknown wire type \(tag & 7)")
            }
        }
        return nil
    }

    private mutating func take(_ count: UInt64) throws(MalformedMessage) -> ArraySlice<UInt8> {
        guard count <= UInt64(bytes.endIndex - position) else {
            throw MalformedMessage("a field is longer than its message")
        }
        defer { position += Int(count) }
        return bytes[position..<position + Int(count)]
    }

    private mutating func varint() throws(MalformedMessage) -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while position < bytes.endIndex, shift < 64 {
            let byte = bytes[position]
            position += 1
            value |= UInt64(byte & 0x7F) &<< shift
            if byte < 0x80 { return value }
            shift += 7
        }
        throw MalformedMessage("a number has no end")
    }
}
