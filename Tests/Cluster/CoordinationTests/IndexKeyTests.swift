import Testing

@testable import Coordination

@Suite("Keys of etcd's index") struct IndexKeyTests {
    @Test("a zero byte is escaped wherever it stands", arguments: [1, 0x7F, 0x80, 0xFF] as [UInt8])
    func zeroBytes(filler: UInt8) {
        for length in 1...25 {
            for first in 0...length {
                let key = (0..<length).map { $0 == first || $0 == first + 9 ? 0 : filler }
                let expected =
                    key.flatMap { (byte: UInt8) -> [UInt8] in byte == 0 ? [0, 0xFF] : [byte] } + [0, 1]
                #expect(IndexKey.prefix(of: key) == expected)
            }
        }
    }
}
