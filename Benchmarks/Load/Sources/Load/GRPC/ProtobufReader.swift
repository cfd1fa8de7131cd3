/// Reads the fields of one protobuf message without copying them.
struct ProtobufReader {
    /// A varint field has a value and no content. A length-delimited field has content and the value 0.
    struct Field {
        let number: Int
        var value = 0
        var content = UnsafeRawBufferPointer(start: nil, count: 0)
    }

    let bytes: UnsafeRawBufferPointer
    var position = 0

    /// The first field with this number. If there is none, the result has protobuf's default values.
    static func field(_ number: Int, of bytes: UnsafeRawBufferPointer) throws(Failure) -> Field {
        var reader = ProtobufReader(bytes: bytes)
        while let field = try reader.next() {
            if field.number == number { return field }
        }
        return Field(number: number)
    }

    mutating func next() throws(Failure) -> Field? {
        guard position < bytes.count else { return nil }
        let tag = try varint()
        switch tag & 7 {
        case 0: return Field(number: tag >> 3, value: try varint())
        case 2:
            let length = try varint()
            guard length >= 0, length <= bytes.count - position else { throw Failure("an answer breaks off") }
            defer { position += length }
            return Field(number: tag >> 3, content: bytes.part(position, length))
        default: throw Failure("an answer holds a field of kind \(tag & 7)")
        }
    }

    private mutating func varint() throws(Failure) -> Int {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), through: 63, by: 7) {
            guard position < bytes.count else { throw Failure("an answer breaks off") }
            let byte = bytes[position]
            position += 1
            value |= UInt64(byte & 0x7F) << shift
            if byte & 0x80 == 0 { return Int(truncatingIfNeeded: value) }
        }
        throw Failure("an answer holds a number without end")
    }
}
