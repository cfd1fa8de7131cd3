import Testing

@testable import Automata

@Suite struct CRC32CTests {
    @Test("the vectors of RFC 3720 come out")
    func publishedVectors() {
        #expect(CRC32C.check(Array("123456789".utf8)) == 0xE306_9283)
        #expect(CRC32C.check([UInt8](repeating: 0, count: 32)) == 0x8A91_36AA)
        #expect(CRC32C.check([UInt8](repeating: 0xFF, count: 32)) == 0x62A8_AB43)
        #expect(CRC32C.check(Array(0..<32)) == 0x46DD_794E)
        #expect(CRC32C.check((0..<32).reversed()) == 0x113F_DB5C)
        #expect(CRC32C.check([]) == 0)
    }

    @Test("a check in pieces equals the check of the whole, wherever it is cut")
    func pieces() {
        let bytes = (0..<67).map { UInt8(truncatingIfNeeded: $0 * 37 + 11) }
        let whole = CRC32C.check(bytes)
        for cut in 0...bytes.count {
            let head = CRC32C.check(Array(bytes[..<cut]))
            #expect(CRC32C.check(Array(bytes[cut...]), continuing: head) == whole)
        }
    }

    @Test("long inputs, which are folded, have the check that the definition gives bit by bit")
    func longInputs() {
        var word: UInt32 = 1
        let bytes = (0..<25_000).map { _ in
            word = word &* 1_664_525 &+ 1_013_904_223
            return UInt8(word >> 24)
        }
        // Around the shortest and the longest fold, and with a rest that is folded or is not.
        let counts = Set(
            [500..<540, 8_180..<8_210, 8_695..<8_715, 16_380..<16_390, 24_990..<24_997].joined())
        for (start, seed) in [(0, UInt32(0)), (3, 0x1234_5678)] {
            var state = ~seed
            for (count, byte) in zip(1..., bytes[start...]) {
                state ^= UInt32(byte)
                for _ in 0..<8 { state = state >> 1 ^ (state & 1 == 1 ? 0x82F6_3B78 : 0) }
                guard counts.contains(count) else { continue }
                let check = bytes[start..<start + count].withUnsafeBytes {
                    CRC32C.check($0, continuing: seed)
                }
                #expect(check == ~state, "\(count) bytes from \(start)")
            }
        }
    }

    @Test("the same bytes after different beginnings never have the same check")
    func seeds() {
        let bytes = Array("some record".utf8)
        var seen = Set<UInt32>()
        for seed in UInt32(0)..<1000 { seen.insert(CRC32C.check(bytes, continuing: seed)) }
        #expect(seen.count == 1000)
    }
}
