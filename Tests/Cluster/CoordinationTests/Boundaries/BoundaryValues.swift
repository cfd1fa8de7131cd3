/// Draws the values of generated commands: mostly ordinary ones, so that commands succeed and build up state,
/// and often the extremes of each type.
struct BoundaryValues {
    var numbers: SeededNumbers

    init(seed: UInt64) { numbers = SeededNumbers(seed: seed) }

    private static let extremes: [UInt64] = [
        0, 1, 2, 255, 1 << 24, 1 << 31 - 1, 1 << 31, 1 << 32, 9_000_000_000, 9_000_000_001, 1 << 40, 1 << 53,
        1 << 60, 1 << 62, 1 << 63 - 1, 1 << 63, 1 << 63 + 1, .max - 1, .max,
    ]
    private static let oddBytes: [[UInt8]] = [
        [], [0], [0, 0], [0xFF], [0xFF, 0xFF], [0xC3], [0x61, 0], [0x61, 0, 0xFF], [0xED, 0xA0, 0x80], [0x2F],
        [UInt8](repeating: 0x61, count: 600), [UInt8](repeating: 0xFF, count: 5000),
    ]
    private static let oddTexts: [String] = [
        "", "\0", "a\0", "a\u{1}", "\u{130}", "i\u{307}", "\u{E9}", "e\u{301}", "\u{C9}", "\u{212A}",
        "\u{FFFD}",
        "\u{10FFFF}", "\u{378}", String(repeating: "N", count: 600),
    ]

    mutating func below(_ bound: Int) -> Int { numbers.below(bound) }
    mutating func chance(_ percent: Int) -> Bool { numbers.chance(percent) }
    mutating func pick<Element>(_ elements: [Element]) -> Element { numbers.pick(elements) }

    mutating func unsigned() -> UInt64 { chance(30) ? UInt64(below(20)) : pick(Self.extremes) }
    mutating func signed() -> Int64 { Int64(bitPattern: unsigned()) }
    mutating func unsigned(mostly usual: UInt64) -> UInt64 { chance(85) ? usual : unsigned() }
    mutating func signed(mostly usual: Int64) -> Int64 { chance(85) ? usual : signed() }

    /// One of a few small identifiers, so that commands meet, or an extreme.
    mutating func identifier() -> Int64 { chance(80) ? Int64(1 + below(3)) : signed() }

    mutating func bytes(mostly usual: [String]) -> [UInt8] {
        chance(80) ? Array(pick(usual).utf8) : pick(Self.oddBytes)
    }

    mutating func text(mostly usual: [String]) -> String { chance(80) ? pick(usual) : pick(Self.oddTexts) }
    mutating func key() -> [UInt8] { bytes(mostly: ["a", "a/1", "a/2", "a/2/x", "b", "b/1", "c"]) }
    mutating func value() -> [UInt8] {
        [UInt8](repeating: UInt8(below(3)), count: pick([0, 1, 1, 20, 3000, 9000]))
    }

    mutating func list<Element>(upTo count: Int, _ element: (inout BoundaryValues) -> Element) -> [Element] {
        (0..<below(count + 1)).map { _ in element(&self) }
    }

    /// Replaces one byte with another or with an extreme varint. This reaches fields that the public
    /// initializers do not set, and puts invalid UTF-8 into texts.
    mutating func mutated(_ bytes: [UInt8]) -> [UInt8] {
        guard !bytes.isEmpty else { return bytes }
        // Numbers are at both ends of a command, and long values are between them.
        let distance = below(min(bytes.count, 64))
        let position = chance(50) ? distance : bytes.count - 1 - distance
        let replacement: [UInt8] = pick([
            [0], [1], [0x7F], [0xC3], [0xFF], [UInt8](repeating: 0xFF, count: 9) + [1],
            [UInt8](repeating: 0x80, count: 9) + [1], [UInt8](repeating: 0xFF, count: 8) + [0x7F],
        ])
        return Array(bytes[..<position] + replacement + bytes[(position + 1)...])
    }
}
