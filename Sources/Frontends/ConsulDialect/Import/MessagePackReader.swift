import MessagePack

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
        _ = has(MessagePackToken.maxBytes)
        let token: MessagePackToken
        do { token = try MessagePackToken(from: &rest) } catch { throw ConsulFault(error.description) }
        switch token {
        case .scalar(.unsigned(let number)): return .number(number)
        case .scalar(.negative(let number)): return .number(number)
        case .scalar(.double(let number)): return Self.number(number)
        case .scalar(let other): return other.bool.map(JSONValue.flag) ?? .null
        case .bytes(let count): return try string(count)
        case .array(let count): return try list(count, depth: depth)
        case .map(let count): return try map(count, depth: depth)
        }
    }

    private mutating func take(_ count: Int) throws(ConsulFault) -> ArraySlice<UInt8> {
        guard has(count) else { throw ConsulFault("it is truncated") }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
    }

    private static func number(_ number: Double) -> JSONValue {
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
