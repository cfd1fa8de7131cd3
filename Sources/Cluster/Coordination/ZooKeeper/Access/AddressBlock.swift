/// Addresses that begin with the same bits: `10.1.0.0/16`, `2001:db8::/32`, or one address.
package struct AddressBlock: Hashable, Sendable {
    /// 4 or 16.
    private var bytes: [UInt8]
    private var bits: Int

    package init?(_ text: [UInt8]) {
        let parts = text.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        guard let first = parts.first, parts.count <= 2,
            let bytes = first.contains(UInt8(ascii: ":")) ? Self.six(first) : Self.four(first)
        else { return nil }
        self.bytes = bytes
        bits = bytes.count * 8
        if parts.count == 2 {
            guard let count = Self.number(parts[1], radix: 10, limit: bits) else { return nil }
            bits = count
        }
    }

    package func contains(_ other: AddressBlock) -> Bool {
        guard bytes.count == other.bytes.count, bits <= other.bits else { return false }
        let whole = bits / 8
        guard bytes[..<whole] == other.bytes[..<whole] else { return false }
        let rest = bits % 8
        return rest == 0 || (bytes[whole] ^ other.bytes[whole]) >> (8 - rest) == 0
    }

    private static func four(_ text: ArraySlice<UInt8>) -> [UInt8]? {
        let parts = text.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count == 4 else { return nil }
        var bytes: [UInt8] = []
        for part in parts {
            guard let number = number(part, radix: 10, limit: 255) else { return nil }
            bytes.append(UInt8(number))
        }
        return bytes
    }

    /// Groups of four hexadecimal digits; where two colons stand, zeros are left out.
    private static func six(_ text: ArraySlice<UInt8>) -> [UInt8]? {
        let colon = UInt8(ascii: ":")
        let gaps = text.indices.dropLast().filter { text[$0] == colon && text[$0 + 1] == colon }
        guard gaps.count <= 1 else { return nil }
        guard let gap = gaps.first else {
            guard let bytes = groups(text), bytes.count == 16 else { return nil }
            return bytes
        }
        guard let head = groups(text[..<gap]), let tail = groups(text[(gap + 2)...]),
            head.count + tail.count <= 14
        else { return nil }
        return head + [UInt8](repeating: 0, count: 16 - head.count - tail.count) + tail
    }

    private static func groups(_ text: ArraySlice<UInt8>) -> [UInt8]? {
        guard !text.isEmpty else { return [] }
        var bytes: [UInt8] = []
        for part in text.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false) {
            guard let number = number(part, radix: 16, limit: 0xFFFF) else { return nil }
            bytes += [UInt8(number >> 8), UInt8(number & 0xFF)]
        }
        return bytes
    }

    private static func number(_ text: ArraySlice<UInt8>, radix: Int, limit: Int) -> Int? {
        guard !text.isEmpty, text.count <= 4, text.first != UInt8(ascii: "+"),
            text.first != UInt8(ascii: "-"),
            let number = Int(String(decoding: text, as: UTF8.self), radix: radix), number <= limit
        else { return nil }
        return number
    }
}
