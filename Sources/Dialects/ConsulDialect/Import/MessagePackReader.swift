/// Reads MessagePack values as JSON values.
///
/// Consul writes strings and byte arrays with the same type, so either becomes text if it is valid UTF-8, and bytes otherwise.
struct MessagePackReader {
    private static let maxDepth: Int = 32
    /// Bounds the memory of one value, whose elements may take one byte each in the input.
    private static let maxElements: Int = 500_000

    private var rest: ArraySlice<UInt8>
    private var elements: Int = 0

    private var more: () -> [UInt8] = { [] }

    init(_ bytes: [UInt8]) { rest = bytes[...] }

    /// - Parameter more: returns the next bytes of the input, and none at its end.
    init(reading more: @escaping () -> [UInt8]) { (rest, self.more) = ([], more) }

    private mutating func has(_ count: Int) -> Bool {
        guard rest.count < count else { return true }
        var bytes: [UInt8] = Array(rest)
        while bytes.count < count, case let next = more(), !next.isEmpty { bytes += next }
        rest = bytes[...]
        return rest.count >= count
    }

    /// The next byte as it is, or nil at the end.
    mutating func nextByte() -> UInt8? { has(1) ? rest.popFirst() : nil }

    mutating func nextValue() throws(ConsulFault) -> JSONValue {
        elements = 0
        return try value(depth: 0)
    }

    private mutating func value(depth: Int) throws(ConsulFault) -> JSONValue {
        elements += 1
        guard depth < Self.maxDepth, elements <= Self.maxElements else {
            throw ConsulFault("it has more than \(Self.maxDepth) levels or \(Self.maxElements) values")
        }
        let tag: Int = try length(1)
        switch tag {
        case 0x00...0x7F: return .number(tag)
        case 0xE0...0xFF: return .number(tag - 256)
        case 0xCC...0xCF: return .number(try unsigned(1 << (tag - 0xCC)))
        case 0xD0...0xD3:
            let size: Int = 1 << (tag - 0xD0)
            let unusedBits: Int = 64 - 8 * size
            return .number(Int64(bitPattern: try unsigned(size) << unusedBits) >> unusedBits)
        case 0xCA: return Self.number(Float(bitPattern: UInt32(try unsigned(4))))
        case 0xCB: return Self.number(Double(bitPattern: try unsigned(8)))
        case 0xC0: return .null
        case 0xC2, 0xC3: return .flag(tag == 0xC3)
        case 0xA0...0xBF: return try string(tag - 0xA0)
        case 0xD9...0xDB: return try string(length(1 << (tag - 0xD9)))
        case 0xC4...0xC6: return try string(length(1 << (tag - 0xC4)))
        // An extension is kept as its type byte and its data.
        case 0xD4...0xD8: return .bytes(Array(try take(1 + 1 << (tag - 0xD4))))
        case 0xC7...0xC9: return .bytes(Array(try take(1 + length(1 << (tag - 0xC7)))))
        case 0x90...0x9F: return try list(tag - 0x90, depth: depth)
        case 0xDC, 0xDD: return try list(length(2 << (tag - 0xDC)), depth: depth)
        case 0x80...0x8F: return try map(tag - 0x80, depth: depth)
        case 0xDE, 0xDF: return try map(length(2 << (tag - 0xDE)), depth: depth)
        default: throw ConsulFault("it is not valid MessagePack")
        }
    }

    private mutating func take(_ count: Int) throws(ConsulFault) -> ArraySlice<UInt8> {
        guard has(count) else { throw ConsulFault("it is truncated") }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
    }

    private mutating func unsigned(_ size: Int) throws(ConsulFault) -> UInt64 {
        try take(size).reduce(0) { $0 << 8 | UInt64($1) }
    }

    private mutating func length(_ size: Int) throws(ConsulFault) -> Int { Int(try unsigned(size)) }

    private static func number(_ number: some BinaryFloatingPoint) -> JSONValue {
        if let whole = Int64(exactly: number) { return .number(whole) }
        return number.isFinite ? .number("\(number)") : .null
    }

    private mutating func string(_ count: Int) throws(ConsulFault) -> JSONValue {
        let bytes: ArraySlice<UInt8> = try take(count)
        return String(validating: bytes, as: UTF8.self).map(JSONValue.text) ?? .bytes(Array(bytes))
    }

    private mutating func list(_ count: Int, depth: Int) throws(ConsulFault) -> JSONValue {
        var values: [JSONValue] = []
        for _ in 0..<count { values.append(try value(depth: depth + 1)) }
        return .list(values)
    }

    private mutating func map(_ count: Int, depth: Int) throws(ConsulFault) -> JSONValue {
        var members: [JSONValue.Member] = []
        for _ in 0..<count {
            let name = String(decoding: try value(depth: depth + 1).rawBytes, as: UTF8.self)
            members.append(JSONValue.Member(name: name, value: try value(depth: depth + 1)))
        }
        return .members(members)
    }
}

extension JSONValue {
    /// The content of a MessagePack string or byte array. It is empty for any other value.
    var rawBytes: [UInt8] {
        switch self {
        case .text(let text): Array(text.utf8)
        case .bytes(let bytes): bytes
        default: []
        }
    }

    /// Turns all bytes into text, with U+FFFD for invalid UTF-8 as in Consul's own responses.
    var withBytesAsText: JSONValue {
        switch self {
        case .bytes(let bytes): .text(String(decoding: bytes, as: UTF8.self))
        case .list(let values): .list(values.map(\.withBytesAsText))
        case .members(let members):
            .members(members.map { Member(name: $0.name, value: $0.value.withBytesAsText) })
        default: self
        }
    }

    /// The seconds since 1970 of a time in Go's binary form: a version, then the seconds since the year 1.
    var goTime: Int64? {
        let bytes: [UInt8] = rawBytes
        guard bytes.count >= 15, bytes[0] == 1 || bytes[0] == 2, bytes[1] == 0 else { return nil }
        let sinceYearOne: Int64 = bytes[1...8].reduce(0) { $0 << 8 | Int64($1) }
        return sinceYearOne == 0 ? 0 : sinceYearOne - 62_135_596_800
    }
}
