import Automata
import Simulation
import Testing

@testable import WriteAheadLog

/// File systems that copy what they write may have no room for it although room was set aside, and say so as late as in a
/// sync. The system's cache then takes the pages for clean, and the disk has any of them.
@Suite("A sync that finds no room") struct SyncWithoutRoomTests {
    private let files = SimulatedFiles(random: SeededRandom(seed: 7))

    private func open(pendingBytes: Int = 4 << 20) throws -> (log: WriteAheadLog, found: [[UInt8]]) {
        var options = WriteAheadLog.Options()
        options.files = files
        options.preparesInBackground = false
        options.segmentBytes = 64 << 10
        options.pendingBytes = pendingBytes
        var found: [[UInt8]] = []
        return (try WriteAheadLog.open("log", options: options) { found.append([UInt8]($0)) }, found)
    }

    private func record(_ number: UInt8) -> [UInt8] { [UInt8](repeating: number, count: 900) }

    @Test(
        "takes nothing back, and is repeated with all that it was to make durable",
        arguments: [4 << 20, 1_000])
    func isRepeated(pendingBytes: Int) throws {
        let log = try open(pendingBytes: pendingBytes).log
        try log.append(record(1))
        try log.synchronize()
        for number in 2...8 as ClosedRange<UInt8> { try log.append(record(number)) }
        for attempt in 1...3 {
            files.failSync(.noRoom)
            #expect("attempt \(attempt)") { try log.synchronize() } throws: {
                ($0 as? WriteAheadLogError)?.code == .full
            }
        }
        try log.append(record(9))
        try log.synchronize()
        // The disk alone is asked from here on.
        _ = files.losePower()
        #expect(try open().found == (1...9).map(record))
    }

    @Test("does the same to a write that nobody waits for")
    func begun() throws {
        let log = try open().log
        try log.append(record(1))
        try log.synchronize()
        var refused = 0
        for number in 2...40 as ClosedRange<UInt8> {
            try log.append(record(number))
            if number % 2 == 0 { files.failSync(.noRoom) }
            if log.beginSynchronizing(ringing: -1), try log.endSynchronizing(waits: true) == .refused {
                refused += 1
            }
            files.mendSyncs()
            try log.synchronize()
        }
        #expect(refused > 5)
        _ = files.losePower()
        #expect(try open().found == (1...40).map(record))
    }

    @Test("ends the log when it is that of a new segment's name, as a restart may find either segment last")
    func name() throws {
        let log = try open().log
        try log.append(record(1))
        try log.synchronize()
        // The segment's file is synced first, then its directory.
        files.failSync(.noRoom, after: 1)
        #expect { try log.cut(preamble: []) } throws: { ($0 as? WriteAheadLogError)?.code == .failed }
        #expect(throws: WriteAheadLogError.self) { try log.append(record(2)) }
    }

    @Test("leaves the log open to be cut once there is room")
    func cut() throws {
        let log = try open().log
        try log.append(record(1))
        files.failSync(.noRoom)
        #expect(throws: WriteAheadLogError.self) { try log.cut(preamble: []) }
        #expect(try log.cut(preamble: [record(2)]) == 2)
        _ = files.losePower()
        #expect(try open().found == [record(1), record(2)])
    }
}
