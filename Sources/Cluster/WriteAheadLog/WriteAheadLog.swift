import Automata

/// A log of opaque records in numbered segments, which survives crashes and loss of power.
///
/// What was appended before a `synchronize` that returned is there after every crash, in order and without
/// gaps. What was appended later is there up to some record, or not at all. Bytes that changed on the disk
/// are noticed and refused; only in the last batch that was synchronised before a crash they cannot be told
/// from a write that the crash cut short (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based
/// Storage", FAST 2018, section 2). A member of a cluster uses `salvage` and `replace` in both cases.
///
/// One thread appends, synchronises and cuts. A thread of its own prepares and deletes files.
public final class WriteAheadLog: @unchecked Sendable {
    public struct Options: Sendable {
        /// When a segment holds so many bytes the log wants to be cut. Larger records are taken all the same.
        public var segmentBytes = 64 << 20
        /// Off only for tests and `--unsafe-no-fsync`.
        public var synchronises = true
        /// Names the log, at most 64 bytes; a segment with another identity is refused as foreign.
        public var identity: [UInt8] = []
        /// A number that nobody can foresee, for each use of a segment.
        public var drawNonce: @Sendable () -> UInt64 = { .random(in: .min ... .max) }
        public var files: any FileSystem = SystemFiles.shared
        /// Off where there are no threads: files are then prepared and removed by `settle`.
        public var preparesInBackground = true
        /// When so many bytes wait to be written they are handed to the file, without being synced.
        public var pendingBytes = 4 << 20
        /// Makes `open` report an unreadable last write as damage instead of discarding it, for a caller that can
        /// `salvage` the log and ask its peers. Every segment after the first must have a preamble.
        package var keepsUnreadableLastWrite: Bool = false
        /// Keeps an `EndMarker`, so that last writes which have vanished without a trace are reported as damage.
        package var recordsEnd: Bool = false
        public init() {}
    }

    let directory: String
    let options: Options
    let supply: SpareSupply
    var segment: Segment
    /// The lowest segment that was not removed.
    var oldest: UInt64
    private var marker: NewestSegmentMarker
    private var end: EndMarker?
    /// What opening found.
    public let recovery: Recovery

    /// Frames that are not durable yet, behind what their first block holds already; they belong at `segment.position`.
    private var pending = GrowingBuffer()
    /// A spare is asked for when so many quarters of the segment are written; nil once it was.
    private var quartersBeforeSpare: Int? = 1
    private var failure: WriteAheadLogError?
    /// Whether the log takes nothing more.
    var hasFailed: Bool { failure != nil }

    /// How far ahead of the last frame a young segment is filled with zeros.
    private static let zeroAheadBytes = 512 << 10

    init(
        directory: String, options: Options, supply: SpareSupply, segment: Segment, oldest: UInt64,
        marker: NewestSegmentMarker, recovery: Recovery
    ) throws(FileError) {
        self.directory = directory
        self.options = options
        self.supply = supply
        self.segment = segment
        self.oldest = oldest
        self.marker = marker
        self.recovery = recovery
        end = EndMarker(in: directory, options: options)
        self.marker.advance(to: segment.number)
        try takeUpLastBlock()
    }

    deinit { supply.close() }

    // MARK: Appending

    /// Queues a record; it reaches the file at the latest with the next `synchronize`. Throws `.full`, and
    /// has not taken the record, when the disk has no room for it.
    public func append(_ record: [UInt8]) throws { try record.withUnsafeBytes { try append($0) } }

    public func append(_ record: UnsafeRawBufferPointer) throws {
        try append(byteCount: record.count) { if record.count > 0 { $0.copyMemory(from: record) } }
    }

    /// Queues a record of `byteCount` bytes that `fill` writes in place.
    public func append(byteCount: Int, fill: (UnsafeMutableRawBufferPointer) throws -> Void) throws {
        if let failure { throw failure }
        precondition(byteCount <= Frame.maximumPayloadBytes, "a record of \(byteCount) bytes")
        try claimRoom(segment.layout.size(ofPayload: byteCount))
        try segment.encode(Frame.Kind.record, byteCount: byteCount, into: &pending, fill: fill)
        guard pending.count - pending.written >= options.pendingBytes else { return }
        do { try writePending() } catch {
            // Without room now there may be some when the records are to be durable.
            guard error.code == .noRoom else { throw fail(error) }
        }
    }

    /// Writes and syncs everything appended so far. Throws `.full` when the disk has no room for it: on file systems that copy
    /// what they write, room that was set aside is no promise. Everything is kept then, for another call. After any other
    /// error the log takes nothing more.
    public func synchronize() throws {
        if let failure { throw failure }
        guard !pending.isDurable else { return }
        do { try synchronizePending() } catch {
            guard error.code == .noRoom else { throw fail(error) }
            pending.writeAgain()
            throw error.asLogError
        }
        segment.position += pending.removeDurable()
        onDurable()
    }

    private func synchronizePending() throws(FileError) {
        guard !isWriteEnough else {
            return try segment.file.writeDurably(pending.blocks(), at: segment.position)
        }
        try writePending()
        if options.synchronises { try segment.file.synchronize() }
    }

    /// Whether one write makes everything durable that was appended: the usual case, where all of it lands in bytes that
    /// exist.
    private var isWriteEnough: Bool {
        options.synchronises && !pending.awaitsSync
            && segment.position + pending.blockBytes <= segment.file.size
    }

    private func onDurable() {
        end?.advance(to: segment)
        segment.batchStart = segment.frames
        keepReserve()
    }

    /// Whether `byteCount` bytes more can be appended and made durable without waiting for the disk meanwhile.
    public func canBegin(_ byteCount: Int) -> Bool {
        let end = segmentBytesUsed + segment.layout.size(ofPayload: byteCount)
        return failure == nil && isWriteEnough && end + SystemFile.blockBytes <= segment.file.size
            && segment.file.reserved >= options.segmentBytes
    }

    /// Begins what `synchronize` does, if nothing has to be waited for, and says whether it has. The event counter `bell` of
    /// the operating system is raised when `endSynchronizing` has an outcome; until then the log is asked nothing else.
    public func beginSynchronizing(ringing bell: Int32) -> Bool {
        failure == nil && isWriteEnough
            && segment.file.beginWriting(pending.blocks(), at: segment.position, ringing: bell)
    }

    /// What has become of it, which is settled when this waits for it. What was refused `synchronize` still has to do.
    public func endSynchronizing(waits: Bool) throws -> WriteProgress {
        var progress = WriteProgress.underWay
        do { progress = try segment.file.endWriting(waits: waits) } catch { throw fail(error) }
        if progress == .durable {
            segment.position += pending.removeDurable()
            onDurable()
        }
        return progress
    }

    /// Records appended since the log began, whether or not they are durable.
    public var recordCount: UInt64 { segment.nextRecord - 1 }
    public var currentSegment: UInt64 { segment.number }
    /// Bytes that the current segment holds, with what is queued.
    public var segmentBytesUsed: Int { segment.position + pending.count }
    /// Whether the current segment has reached its size, or is of an older format: the caller should `cut`.
    public var wantsCut: Bool { isOfEarlierFormat || segmentBytesUsed >= options.segmentBytes }

    /// Whether the current segment is one that the first release reads as well. The next is none.
    public var isOfEarlierFormat: Bool {
        if case .numbered = segment.layout { return true }
        return false
    }

    /// How many files of segments that were removed have been kept since the log was opened, to be used anew.
    public var filesKept: Int { supply.filesKept }

    /// Whether there is room set aside for at least a quarter of a segment.
    public var hasReserve: Bool {
        segment.file.reserved - segmentBytesUsed >= options.segmentBytes / 4 || supply.hasSpare
    }
    /// Whether the disk refused room that the log wanted to set aside. The caller should refuse what makes
    /// the store grow, and go on with what makes it shrink; it ends by itself when there is room again.
    public var isSpaceLow: Bool {
        segment.file.reserved < options.segmentBytes || supply.foundNoRoomForSpare
    }

    // MARK: Segments

    /// Synchronises, and starts a new segment whose first records are `preamble`; returns its number. The
    /// segment exists with its whole preamble, durable, or not at all. Throws `.full` when there is neither
    /// a spare nor room; the log then goes on in the segment that it has.
    public func cut(preamble: [[UInt8]]) throws -> UInt64 {
        try synchronize()
        let spare = supply.take()
        do {
            segment = try Segment.start(
                segment.number + 1, firstRecord: segment.nextRecord, previousCheck: segment.check,
                preamble: preamble, spare: spare, in: directory, options: options)
        } catch {
            if let spare { supply.retire([spare]) }
            if error.code != .noRoom { failure = error.asLogError }
            throw error.asLogError
        }
        do { try takeUpLastBlock() } catch { throw fail(error) }
        marker.advance(to: segment.number)
        quartersBeforeSpare = 1
        if spare == nil { supply.tryAgain() }
        return segment.number
    }

    /// Deletes what is kept for the next segment, for somebody else who needs room on this disk, as long as the present one has
    /// enough left for what makes room. Segments that are removed meanwhile are deleted too. The log asks for a spare again
    /// when the last quarter of its segment begins.
    public func giveUpSpares() {
        guard segment.file.reserved - segmentBytesUsed >= options.segmentBytes / 4 else { return }
        supply.giveUp()
        quartersBeforeSpare = 3
    }

    /// Deletes the spares so that the current segment can take a record that does not fit: it can be cut only after that
    /// record. Returns false if there are none.
    package func deleteSpares() -> Bool {
        guard supply.hasSpare else { return false }
        supply.giveUp()
        quartersBeforeSpare = 3
        return true
    }

    /// Removes the segments before this one; their files become spares or are deleted soon afterwards.
    public func remove(before number: UInt64) throws {
        let end = min(number, segment.number)
        guard oldest < end else { return }
        supply.retire((oldest..<end).map(LogFileName.segment))
        oldest = end
    }

    /// Synchronises, marks the log as closed, and stops.
    public func close() { close(lastRecord: nil) }

    /// Closes the log like `close()`, and writes `lastRecord` together with the seal if there is room.
    package func close(lastRecord: [UInt8]?) {
        // The seal proves only what was durable when it was written.
        if (try? synchronize()) != nil, !segment.isSealed {
            if let lastRecord { try? append(lastRecord) }
            if failure == nil, (try? claimRoom(segment.layout.headerBytes)) != nil {
                segment.encode(Frame.Kind.seal, byteCount: 0, into: &pending) { _ in }
                try? synchronize()
            }
        }
        supply.close()
        failure = WriteAheadLogError(.failed, "the WAL is closed")
    }

    /// Waits until files asked for are prepared and files not needed are gone, as far as there is room; does
    /// both when nothing happens in the background.
    public func settle() { supply.settle() }

    // MARK: Writing

    /// What is written from now on begins with the block that the segment ends in.
    private func takeUpLastBlock() throws(FileError) {
        let count = segment.position % SystemFile.blockBytes
        segment.position -= count
        try pending.begin(with: count) { buffer throws(FileError) in
            try segment.file.read(into: buffer, at: segment.position)
        }
    }

    private func claimRoom(_ count: Int) throws {
        let end = segmentBytesUsed + count
        guard end > segment.file.reserved else { return }
        do {
            try segment.file.reserve(upTo: end)
        } catch {
            if error.code != .noRoom { failure = error.asLogError }
            throw error.asLogError
        }
    }

    private func writePending() throws(FileError) {
        guard !pending.isWritten else { return }
        let file = segment.file
        let end = segment.position + pending.count
        let (start, bytes) = pending.unwritten
        try file.write(bytes, at: segment.position + start)
        pending.noteWritten()
        if end >= file.size, end < options.segmentBytes {
            // The write has just made the file longer: have the next ones land in bytes that exist.
            try? file.writeZeros(upTo: min(end + Self.zeroAheadBytes, options.segmentBytes))
        }
    }

    private func keepReserve() {
        if segment.file.reserved < options.segmentBytes {
            try? segment.file.reserve(upTo: options.segmentBytes)
        }
        // A young log that may never need a second segment does not pay for one.
        if let quarters = quartersBeforeSpare, segment.position >= options.segmentBytes / 4 * quarters {
            quartersBeforeSpare = nil
            supply.prepare()
        }
    }

    /// Nobody knows what the disk holds: the log takes nothing more.
    private func fail(_ error: FileError) -> WriteAheadLogError {
        let failed = WriteAheadLogError(.failed, error.message)
        failure = failed
        return failed
    }
}
