/// The escape sequences of Go's double-quoted strings, which HCL and filters share.
public enum GoEscape {
    private static let simple: [(letter: Unicode.Scalar, byte: UInt8)] = [
        ("a", 7), ("b", 8), ("t", 9), ("n", 10), ("v", 11), ("f", 12), ("r", 13), ("\"", 0x22), ("\\", 0x5C),
    ]

    /// Reads the sequence after a backslash. Returns its bytes and how many scalars it took, or nil if it is invalid.
    static func decode(_ text: ArraySlice<Unicode.Scalar>) -> (bytes: [UInt8], length: Int)? {
        guard let letter: Unicode.Scalar = text.first else { return nil }
        if let byte: UInt8 = simple.first(where: { $0.letter == letter })?.byte { return ([byte], 1) }
        switch letter {
        case "x": return number(text.dropFirst(), digits: 2, radix: 16).map { ([UInt8($0)], 3) }
        case "u", "U":
            let digits: Int = letter == "u" ? 4 : 8
            guard let code: UInt32 = number(text.dropFirst(), digits: digits, radix: 16),
                let scalar = Unicode.Scalar(code)
            else { return nil }
            return (Array(scalar.utf8), digits + 1)
        default:
            guard let code: UInt32 = number(text, digits: 3, radix: 8), code < 256 else { return nil }
            return ([UInt8(code)], 3)
        }
    }

    /// Returns nil if a sequence is invalid, or if the result is not UTF-8.
    public static func unescaped(_ text: Substring) -> String? {
        var rest: ArraySlice<Unicode.Scalar> = ArraySlice(text.unicodeScalars)
        var bytes: [UInt8] = []
        while let scalar: Unicode.Scalar = rest.popFirst() {
            guard scalar == "\\" else {
                bytes += scalar.utf8
                continue
            }
            guard let (decoded, length) = decode(rest) else { return nil }
            bytes += decoded
            rest = rest.dropFirst(length)
        }
        return String(validating: bytes, as: UTF8.self)
    }

    private static func number(_ text: ArraySlice<Unicode.Scalar>, digits: Int, radix: Int) -> UInt32? {
        guard text.count >= digits, text.first != "+", text.first != "-" else { return nil }
        return UInt32(String(String.UnicodeScalarView(text.prefix(digits))), radix: radix)
    }
}
