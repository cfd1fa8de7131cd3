import Simulation
import Testing
import WriteAheadLog

@Suite("Records that are written early for their size") struct EarlyWriteTests {
    @Test(
        "are made durable by a sync before which nothing more was appended",
        arguments: 1...8 as ClosedRange<UInt64>)
    func synced(seed: UInt64) throws {
        let files = SimulatedFiles(random: SeededRandom(seed: seed))
        var options = WriteAheadLog.Options()
        options.files = files
        options.preparesInBackground = false
        options.segmentBytes = 64 << 10
        options.pendingBytes = 1_000
        let record = [UInt8](repeating: 7, count: 20_000)
        let log = try WriteAheadLog.open("log", options: options) { _ in }
        try log.append(record)
        try log.synchronize()
        _ = files.losePower()
        var found: [[UInt8]] = []
        _ = try WriteAheadLog.open("log", options: options) { found.append([UInt8]($0)) }
        #expect(found == [record])
    }
}
