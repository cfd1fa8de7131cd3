/// Changes inputs at random, deterministically for a seed. It favors the boundary values at which arithmetic
/// overflows, which coverage feedback alone rarely finds.
struct InputMutator {
    private var state: UInt64

    private static let boundaries: [[UInt8]] = {
        let ones = [UInt8](repeating: 0xFF, count: 7)
        let zeros = [UInt8](repeating: 0, count: 7)
        let binary: [[UInt8]] = [
            [0], [0xFF], [0x7F], [0x80], [0, 0, 0, 0], [0xFF, 0xFF, 0xFF, 0xFF], [0x7F, 0xFF, 0xFF, 0xFF],
            [0x7F] + ones, ones + [0x7F], [0xFF] + ones, [0x80] + zeros, zeros + [0x80],
            // The varints of 2^63 - 1 and 2^64 - 1.
            ones + [0xFF, 0x7F], ones + [0xFF, 0xFF, 0x01],
        ]
        let texts = [
            "9223372036854775807", "-9223372036854775808", "18446744073709551615", "1e999", "\u{301}",
            "\u{600}",
            "\u{2028}", "\r\n", "\\", "\"", "%", "/",
        ]
        return binary + texts.map { Array($0.utf8) }
    }()

    init(seed: UInt64) { state = seed }

    /// A linear congruential generator with Knuth's constants, of which only the high bits are used.
    mutating func number(below limit: Int) -> Int {
        state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return Int(state >> 33) % limit
    }

    mutating func mutate(_ input: inout [UInt8]) {
        let start = number(below: input.count + 1)
        let range = start..<min(input.count, start + 1 + number(below: 8))
        let boundary = Self.boundaries[number(below: Self.boundaries.count)]
        switch number(below: 8) {
        case 0, 1: if start < input.count { input[start] ^= 1 << UInt8(number(below: 8)) }
        case 2, 3: input.replaceSubrange(start..<min(input.count, start + boundary.count), with: boundary)
        case 4: input.replaceSubrange(start..<min(input.count, start + number(below: 2)), with: boundary)
        case 5: input.removeSubrange(range)
        case 6:
            input.insert(
                contentsOf: repeatElement(input[range], count: 1 << number(below: 8)).joined(), at: start)
        default: input.removeSubrange(start...)
        }
    }
}
