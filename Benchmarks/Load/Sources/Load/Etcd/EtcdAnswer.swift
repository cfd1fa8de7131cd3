import Glibc

/// Holds an answer's message against what was asked, field by field of etcd's `rpc.proto` and `kv.proto`.
struct EtcdAnswer {
    /// The one key that a range must find, with its digits; the name alone where there is one key.
    private var key: [UInt8]
    private let digits: Range<Int>
    private let valueBytes: Int

    init(_ options: Options) {
        let name = Name(options)
        (key, digits) = (name.bytes, name.digits)
        valueBytes = options.valueBytes
    }

    /// Throws unless these are one whole gRPC message that says what was asked for.
    mutating func check(_ bytes: UnsafeRawBufferPointer, _ operation: EtcdRequest.Operation, key number: Int)
        throws(Failure)
    {
        guard bytes.count >= 5, bytes[0] == 0, Int(bytes.word(1)) == bytes.count - 5 else {
            throw Failure("an answer of \(bytes.count) bytes is not one gRPC message")
        }
        var fields = ProtobufReader(bytes: bytes.part(5, bytes.count - 5))
        var hasHeader = false
        var found = 0
        while let field = try fields.next() {
            switch (field.number, operation) {
            case (1, _): hasHeader = true
            case (2, .range):
                found += 1
                key.withUnsafeMutableBytes { Name.write(number, digits, of: $0.baseAddress!) }
                try check(keyValue: field.content)
            default: break
            }
        }
        guard hasHeader else { throw Failure("an answer has no header") }
        guard operation == .put || found == 1 else { throw Failure("a range of one key found \(found)") }
    }

    private func check(keyValue: UnsafeRawBufferPointer) throws(Failure) {
        var fields = ProtobufReader(bytes: keyValue)
        var value = 0
        var isAsked = false
        while let field = try fields.next() {
            if field.number == 1 {
                isAsked =
                    field.content.count == key.count
                    && key.withUnsafeBytes { memcmp($0.baseAddress!, field.content.baseAddress!, $0.count) }
                        == 0
            }
            if field.number == 5 { value = field.content.count }
        }
        guard isAsked else { throw Failure("a range found another key than it asked for") }
        guard value == valueBytes else {
            throw Failure("a range found a value of \(value) bytes, not \(valueBytes)")
        }
    }
}
