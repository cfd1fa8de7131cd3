import Automata
import Simulation
import Testing

@testable import WriteAheadLog

/// The system's files, of whose segments one range cannot be read.
private final class BadSectorFiles: FileSystem {
    private final class File: OpenFile {
        let file: any OpenFile
        let bad: Range<Int>

        init(_ file: any OpenFile, bad: Range<Int>) { (self.file, self.bad) = (file, bad) }

        var sizeAtOpening: Int { file.sizeAtOpening }
        func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(FileError) {
            if bad.overlaps(offset..<offset + buffer.count) { throw FileError(.failed, "Input/output error") }
            try file.read(into: buffer, at: offset)
        }
        func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(FileError) {
            try file.write(bytes, at: offset)
        }
        func writeDurably(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(FileError) {
            try file.writeDurably(bytes, at: offset)
        }
        func beginWriting(_ bytes: UnsafeRawBufferPointer, at offset: Int, ringing bell: Int32) -> Bool {
            false
        }
        func endWriting(waits: Bool) throws(FileError) -> WriteProgress { .refused }
        func reserve(_ range: Range<Int>) throws(FileError) { try file.reserve(range) }
        func synchronize() throws(FileError) { try file.synchronize() }
    }

    private let system: SystemFiles = .shared
    private let bad: Range<Int>

    init(bad: Range<Int>) { self.bad = bad }

    func open(_ path: String) throws(FileError) -> any OpenFile {
        File(try system.open(path), bad: path.hasSuffix(LogFileName.segment(1)) ? bad : 0..<0)
    }
    func create(_ path: String) throws(FileError) -> any OpenFile { try system.create(path) }
    func names(in directory: String) throws(FileError) -> [String] { try system.names(in: directory) }
    func rename(_ path: String, to new: String) throws(FileError) { try system.rename(path, to: new) }
    func remove(_ path: String) throws(FileError) { try system.remove(path) }
    func makeDirectory(_ path: String) throws(FileError) { try system.makeDirectory(path) }
    func synchronizeDirectory(_ path: String) throws(FileError) { try system.synchronizeDirectory(path) }
}

@Suite("Lost writes and unreadable sectors of a WAL") struct LostEndTests {
    /// Twelve writes of one record each, whose frames fill the three blocks after the header.
    private static let records: [[UInt8]] = (1...12).map { [UInt8](repeating: $0, count: 1024 - 32) }

    private func written() throws -> LogFixture {
        var fixture = LogFixture(segmentBytes: 64 << 10)
        fixture.options.recordsEnd = true
        fixture.options.keepsUnreadableLastWrite = true
        try fixture.leave(Self.records.map { [$0] })
        return fixture
    }

    private func erase(lastWrites count: Int, of fixture: LogFixture) throws {
        var bytes: [UInt8] = try fixture.directory.bytes(of: LogFileName.segment(1))
        for offset: Int in (16 - count) * 1024..<16 * 1024 { bytes[offset] = 0 }
        try fixture.directory.write(bytes, to: LogFileName.segment(1))
    }

    private func salvage(_ fixture: LogFixture) throws -> (records: [[UInt8]], gaps: [LogGap]) {
        var (records, gaps): ([[UInt8]], [LogGap]) = ([], [])
        try WriteAheadLog.salvage(fixture.directory.path, options: fixture.options) {
            records.append([UInt8]($0))
        } gap: {
            gaps.append($0)
        }
        return (records, gaps)
    }

    private func failure(ofOpening fixture: LogFixture) -> WriteAheadLogError.Code? {
        do { _ = try fixture.open() } catch { return (error as? WriteAheadLogError)?.code }
        return nil
    }

    @Test("last writes that read as zeros are reported", arguments: [1, 2, 5])
    func erasedWrites(count: Int) throws {
        let fixture: LogFixture = try written()
        try erase(lastWrites: count, of: fixture)
        #expect(failure(ofOpening: fixture) == .damaged)
        let (records, gaps) = try salvage(fixture)
        #expect(records == Self.records.dropLast(count))
        #expect(gaps.map(\.isLastWrite) == (count == 1 ? [true] : [false, true]))
        #expect(gaps.allSatisfy { $0.wasFsynced })
    }

    @Test("a damaged last write counts as fsynced exactly if the marker covers it", arguments: [true, false])
    func damagedLastWrite(hasMarker: Bool) throws {
        var fixture: LogFixture = try written()
        var bytes: [UInt8] = try fixture.directory.bytes(of: LogFileName.segment(1))
        bytes[16 * 1024 - 1] ^= 1
        try fixture.directory.write(bytes, to: LogFileName.segment(1))
        if !hasMarker { try fixture.directory.write([], to: EndMarker.name) }
        #expect(try salvage(fixture).gaps.map { [$0.isLastWrite, $0.wasFsynced] } == [[true, hasMarker]])
        fixture.options.keepsUnreadableLastWrite = false
        #expect(failure(ofOpening: fixture) == (hasMarker ? .damaged : nil))
    }

    @Test("a damaged marker is ignored")
    func damagedMarker() throws {
        let fixture: LogFixture = try written()
        var bytes: [UInt8] = try fixture.directory.bytes(of: EndMarker.name)
        bytes[11] ^= 1
        try fixture.directory.write(bytes, to: EndMarker.name)
        #expect(try fixture.records() == Self.records)
    }

    @Test("no power failure leaves the marker ahead of the WAL")
    func powerFailures() throws {
        for seed: UInt64 in 1...150 {
            let files = SimulatedFiles(random: SeededRandom(seed: seed))
            var options = WriteAheadLog.Options()
            (options.files, options.preparesInBackground, options.recordsEnd) = (files, false, true)
            options.segmentBytes = 16 << 10
            let log: WriteAheadLog = try WriteAheadLog.open("log", options: options) { _ in }
            files.stop(afterOperations: Int(seed % 30))
            var durable: Int = 0
            for record: [UInt8] in Self.records.prefix(8) {
                guard (try? log.append(record)) != nil, (try? log.synchronize()) != nil else { break }
                durable += 1
            }
            _ = files.losePower()
            let end: EndMarker.End? = EndMarker.read(for: log.segment.layout, in: "log", options: options)
            #expect(Int(end?.frames ?? 0) <= durable, "seed \(seed)")
            #expect(try WriteAheadLog.open("log", options: options) { _ in }.recordCount >= durable)
        }
    }

    @Test(
        "an unreadable sector is a gap, and the WAL can be replaced",
        arguments: [(0, 12, [true]), (2, 8, [true]), (3, 8, [true, false]), (9, 12, [])]
            as [(Int, Int, [Bool])])
    func unreadableSector(block: Int, readable: Int, fsynced: [Bool]) throws {
        var fixture: LogFixture = try written()
        // After a power failure the marker may be missing.
        try fixture.directory.write([], to: EndMarker.name)
        fixture.options.files = BadSectorFiles(bad: block * 4096 + 512..<block * 4096 + 1024)
        #expect(failure(ofOpening: fixture) == .damaged)
        let (records, gaps) = try salvage(fixture)
        #expect(records.count == readable)
        #expect(gaps.map(\.wasFsynced) == fsynced)
        try WriteAheadLog.replace(fixture.directory.path, options: fixture.options, with: records)
        #expect(try fixture.records() == records)
    }

    @Test("a segment of which nothing can be read is a failed disk, not damage")
    func unreadableFile() throws {
        var fixture: LogFixture = try written()
        fixture.options.files = BadSectorFiles(bad: 0..<Int.max)
        #expect(failure(ofOpening: fixture) == .failed)
    }
}
