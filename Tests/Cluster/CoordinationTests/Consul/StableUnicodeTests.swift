import Testing

@testable import Coordination

@Suite("Names that do not depend on the toolchain") struct StableUnicodeTests {
    @Test("each scalar is lowercased as release 0.3 stored it")
    func matchesUnicode17() {
        func isKnown(_ scalar: Unicode.Scalar) -> Bool {
            scalar.properties.age.map { $0.major <= 17 } ?? false
        }
        // No script with letter case lies above the first two planes.
        let differing = (UInt32(0)..<0x20000).compactMap { Unicode.Scalar($0) }.filter { scalar in
            let expected = String(scalar).lowercased()
            guard isKnown(scalar), expected.unicodeScalars.allSatisfy(isKnown) else { return false }
            return !StableUnicode.lowercasedBytes(of: String(scalar)).elementsEqual(expected.utf8)
        }
        #expect(differing.isEmpty)
    }

    @Test("the keys of names are fixed bytes")
    func fixedKeys() {
        #expect(CatalogNames.key("W\u{130}\0", "\u{3A3}") == [0x77, 0x69, 0xCC, 0x87, 1, 0, 0xCF, 0x83, 0])
        // U+A7CE was added in Unicode 17.0, and U+A7DE was unassigned then.
        #expect(CatalogNames.key("\u{A7CE}\u{A7DE}") == Array("\u{A7CF}\u{A7DE}\0".utf8))
    }

    @Test("canonically equivalent texts are equal, and unassigned scalars must match in place")
    func equivalence() {
        #expect(StableUnicode.areEqual("\u{E9}\u{378}", "e\u{301}\u{378}"))
        #expect(!StableUnicode.areEqual("\u{E9}\u{378}", "e\u{378}\u{301}"))
        #expect(!StableUnicode.areEqual("\u{E9}\u{378}", "e\u{301}\u{379}"))
        #expect(!StableUnicode.areEqual("a", "A"))
    }
}
