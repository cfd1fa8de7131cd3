import Testing

@testable import WriteAheadLog

@Suite("Salvaging a WAL") struct SalvageTests {
    @Test(
        "two damaged last records count as one torn write only if they were written together",
        arguments: [true, false])
    func lastTwoRecords(together: Bool) throws {
        let (first, second) = (Array("promised".utf8), Array("a marker".utf8))
        let fixture = LogFixture()
        try fixture.leave([[[1]]] + (together ? [[first, second]] : [[first], [second]]))
        let name = LogFileName.segment(1)
        let intact = try fixture.directory.bytes(of: name)
        let payload = try #require(intact.firstRange(of: first))
        for offset in payload.upperBound..<payload.upperBound + 32 + second.count {
            var damaged = intact
            for place in [payload.lowerBound, offset] { damaged[place] ^= 4 }
            try fixture.directory.write(damaged, to: name)
            var fsynced: [Bool] = []
            try WriteAheadLog.salvage(fixture.directory.path, options: fixture.options) { _ in
            } gap: {
                fsynced.append($0.wasFsynced)
            }
            #expect(fsynced == (together ? [false] : [true, false]), "byte \(offset - payload.upperBound)")
        }
    }
}
