import Automata

/// A small text file whose last line is `check HEX`, the CRC-32C of everything before that line.
///
/// These files cannot be fetched from another member, but their checksum can locate one wrong byte. The chance
/// that worse damage looks like one wrong byte is the file's length in 2^24, and the result must still parse.
package enum ChecksummedText {
    private static let polynomial: UInt32 = 0x82F6_3B78
    private static let lastLineBytes: ClosedRange<Int> = 8...15

    /// The intact contents, if `bytes` differs from them in exactly one byte. Otherwise nil.
    package static func corrected(_ bytes: [UInt8]) -> [UInt8]? {
        let splits: [(text: [UInt8], line: [UInt8])] = lastLineBytes.filter { $0 < bytes.count }.map {
            (Array(bytes.dropLast($0)), Array(bytes.suffix($0)))
        }
        guard !splits.contains(where: { lastLine(for: CRC32C.check($0.text)) == $0.line }) else { return nil }
        for (text, line) in splits {
            let actual: UInt32 = CRC32C.check(text)
            let expected: [UInt8] = lastLine(for: actual)
            if expected.count == line.count, zip(expected, line).count(where: { $0 != $1 }) == 1 {
                return text + expected
            }
            guard
                let stored = UInt32(String(decoding: line.dropFirst(6).dropLast(), as: UTF8.self), radix: 16),
                lastLine(for: stored) == line, let intact = correct(text, syndrome: actual ^ stored)
            else { continue }
            return intact + line
        }
        return nil
    }

    private static func lastLine(for checksum: UInt32) -> [UInt8] {
        Array("check \(String(checksum, radix: 16))\n".utf8)
    }

    /// Runs the CRC register backwards from the end of the text. At the wrong byte, it holds the flipped bits.
    private static func correct(_ text: [UInt8], syndrome: UInt32) -> [UInt8]? {
        var register: UInt32 = syndrome
        for position in text.indices.reversed() {
            for _ in 0..<8 {
                register = register >> 31 == 1 ? (register ^ polynomial) << 1 | 1 : register << 1
            }
            guard let bits = UInt8(exactly: register) else { continue }
            var intact: [UInt8] = text
            intact[position] ^= bits
            return intact
        }
        return nil
    }
}
