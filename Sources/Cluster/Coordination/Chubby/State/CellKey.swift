import ProtobufWire

/// The cell's secret, from which the check digits of handles and the secrets of sessions follow. The first master's host draws it.
package struct CellKey: CodedMessage {
    private var first: UInt64 = 0
    private var second: UInt64 = 0

    package init() {}
    package init(_ first: UInt64, _ second: UInt64) { (self.first, self.second) = (first, second) }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "first", &first)
        coder.code(2, "second", &second)
    }

    /// A handle is longer than 8 bytes, so no check digits are ever a session's secret.
    package func secret(of session: UInt64) -> UInt64 { digest(of: session.cellKey[...]) }

    /// SipHash-2-4 (Aumasson and Bernstein 2012): a core can call no library, and nobody can guess the result without the key.
    package func digest(of bytes: ArraySlice<UInt8>) -> UInt64 {
        var (a, b) = (first ^ 0x736F_6D65_7073_6575, second ^ 0x646F_7261_6E64_6F6D)
        var (c, d) = (first ^ 0x6C79_6765_6E65_7261, second ^ 0x7465_6462_7974_6573)
        func rotated(_ word: UInt64, _ bits: UInt64) -> UInt64 { word << bits | word >> (64 - bits) }
        func mix(rounds: Int) {
            for _ in 0..<rounds {
                (a, c) = (a &+ b, c &+ d)
                (b, d) = (rotated(b, 13) ^ a, rotated(d, 16) ^ c)
                (a, c) = (rotated(a, 32) &+ d, c &+ b)
                (b, d) = (rotated(b, 17) ^ c, rotated(d, 21) ^ a)
                c = rotated(c, 32)
            }
        }
        for start in stride(from: bytes.startIndex, through: bytes.endIndex, by: 8) {
            let piece = bytes[start..<min(start + 8, bytes.endIndex)]
            var word = piece.reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            if piece.count < 8 { word |= UInt64(truncatingIfNeeded: bytes.count) << 56 }
            d ^= word
            mix(rounds: 2)
            a ^= word
        }
        c ^= 0xFF
        mix(rounds: 4)
        return a ^ b ^ c ^ d
    }
}
