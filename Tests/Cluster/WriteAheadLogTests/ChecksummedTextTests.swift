import Testing

@testable import WriteAheadLog

@Suite struct ChecksummedTextTests {
    private let intact = DataDirectory.Identity(clusterID: 0xabc_def0_1234, memberID: 77, disk: 0xfeed)
        .encoded

    @Test("an intact file needs no correction")
    func intactFile() { #expect(ChecksummedText.corrected(intact) == nil) }

    @Test("one wrong byte is corrected, wherever it is")
    func oneByte() {
        for position in intact.indices {
            for bits: UInt8 in [1, 2, 0x20, 0x80, 0xff, intact[position] ^ 10] where bits != 0 {
                var damaged = intact
                damaged[position] ^= bits
                #expect(ChecksummedText.corrected(damaged) == intact, "byte \(position), bits \(bits)")
            }
        }
    }

    @Test("two wrong bytes and a truncated file are left alone")
    func worse() {
        for position in intact.indices.dropFirst() {
            var damaged = intact
            damaged[0] ^= 4
            damaged[position] ^= 1
            #expect(ChecksummedText.corrected(damaged) == nil)
            #expect(ChecksummedText.corrected(Array(intact[..<position])) == nil)
        }
    }
}
