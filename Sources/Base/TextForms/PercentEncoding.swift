/// Percent-encoding (RFC 3986, section 2.1). A value says which ASCII characters stand for themselves, which differs
/// between protocols and between the parts of a URL. Every other byte is written as `%XX`.
///
/// No function is generic, because request handlers in other modules would call it unspecialized.
package struct PercentEncoding: Sendable {
    /// For a value in a query, or one segment of a path.
    package static let component = PercentEncoding(alphanumericsAnd: "-._~")
    /// For a path whose slashes separate its segments.
    package static let path = PercentEncoding(alphanumericsAnd: "-._~/")

    /// Indexed by byte.
    private let isKept: [Bool]
    private let digits: [UInt8]

    /// - Parameter isKept: is asked only about ASCII characters.
    package init(lowercase: Bool = false, keeping isKept: (Unicode.Scalar) -> Bool) {
        self.isKept = (0...UInt8.max).map { $0 < 0x80 && isKept(Unicode.Scalar($0)) }
        digits = Array((lowercase ? "0123456789abcdef" : "0123456789ABCDEF").utf8)
    }

    package init(alphanumericsAnd kept: String, lowercase: Bool = false) {
        self.init(lowercase: lowercase) {
            Character($0).isLetter || Character($0).isNumber || kept.unicodeScalars.contains($0)
        }
    }

    /// The space counts as printable.
    package init(printableExcept escaped: String, lowercase: Bool = false) {
        self.init(lowercase: lowercase) { (" "..."~").contains($0) && !escaped.unicodeScalars.contains($0) }
    }

    package func encode(_ text: String) -> String {
        String(decoding: encode(Array(text.utf8)), as: UTF8.self)
    }

    package func encode(_ bytes: [UInt8]) -> [UInt8] {
        var encoded: [UInt8] = []
        encoded.reserveCapacity(bytes.count)
        for byte in bytes {
            if isKept[Int(byte)] {
                encoded.append(byte)
            } else {
                encoded.append(UInt8(ascii: "%"))
                encoded.append(digits[Int(byte >> 4)])
                encoded.append(digits[Int(byte & 15)])
            }
        }
        return encoded
    }

    /// A percent sign without two hexadecimal digits stands for itself. Bytes that are not UTF-8 become U+FFFD.
    ///
    /// - Parameter plusIsSpace: true for the names and values of a query.
    package static func decode(_ text: Substring, plusIsSpace: Bool = false) -> String {
        String(decoding: decodeBytes(text, plusIsSpace: plusIsSpace).bytes, as: UTF8.self)
    }

    /// `isValid` is false if a percent sign lacks its two hexadecimal digits. It then stands for itself in `bytes`.
    package static func decodeBytes(_ text: Substring, plusIsSpace: Bool = false)
        -> (bytes: [UInt8], isValid: Bool)
    {
        // Decoding only shortens the text, so it happens in place.
        var bytes: [UInt8] = Array(text.utf8)
        var (source, target, isValid): (Int, Int, Bool) = (0, 0, true)
        while source < bytes.count {
            var byte: UInt8 = bytes[source]
            source += 1
            if byte == UInt8(ascii: "%") {
                if source + 1 < bytes.count, let high = digit(bytes[source]),
                    let low = digit(bytes[source + 1])
                {
                    byte = high << 4 | low
                    source += 2
                } else {
                    isValid = false
                }
            } else if plusIsSpace, byte == UInt8(ascii: "+") {
                byte = UInt8(ascii: " ")
            }
            bytes[target] = byte
            target += 1
        }
        bytes.removeLast(bytes.count - target)
        return (bytes, isValid)
    }

    private static func digit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): byte - UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): byte - UInt8(ascii: "a") + 10
        case UInt8(ascii: "A")...UInt8(ascii: "F"): byte - UInt8(ascii: "A") + 10
        default: nil
        }
    }
}
