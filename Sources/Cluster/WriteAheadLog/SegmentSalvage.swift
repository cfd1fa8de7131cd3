/// Finds every readable frame of one segment, including those after damage.
///
/// Only segments with a nonce can be searched. Without one, a client's value could pass for a frame.
struct SegmentSalvage {
    /// Frames that cannot be read.
    struct Gap {
        /// The index of the first of them.
        let index: UInt32
        let count: Int
        let range: Range<Int>
    }

    enum Part {
        case frame(Frame)
        case gap(Gap)
    }

    /// Enough for the marker that follows a promise. It bounds the work on values that resemble a header.
    private static let maxCorrectedBytes: Int = 128
    private static let sectorBytes: Int = 512

    private let bytes: UnsafeRawBufferPointer
    private let layout: FrameLayout
    /// The position, index and predecessor's checksum of the next frame.
    private(set) var offset: Int = SegmentHeader.bytes
    private(set) var index: UInt32 = 0
    private(set) var check: UInt32
    /// Frames of earlier batches are left over from a torn write that an earlier start discarded.
    private var earliestBatch: UInt32 = 0
    /// The readable frames show that all frames before this index were fsynced.
    private(set) var fsyncedBefore: UInt32 = 0
    private(set) var parts: [Part] = []

    /// Reads until no frame is left, or up to the frame whose checksum is `lastCheck`.
    init(_ bytes: UnsafeRawBufferPointer, layout: FrameLayout, headerCheck: UInt32, lastCheck: UInt32?) {
        self.bytes = bytes
        self.layout = layout
        check = headerCheck
        while check != lastCheck, let frame: Frame = nextFrame() {
            parts.append(.frame(frame))
            fsyncedBefore = max(fsyncedBefore, frame.batchStart)
            earliestBatch = frame.kind == Frame.Kind.resumption ? frame.index + 1 : frame.batchStart
            (offset, index, check) = (frame.end, frame.index + 1, frame.check)
        }
    }

    /// Continues from where `walk` ended.
    init(after walk: SegmentWalk) {
        bytes = walk.bytes
        layout = walk.header.layout
        (offset, index, check) = (walk.end, walk.frames, walk.check)
        earliestBatch = max(walk.batchStart, walk.framesAtResumption)
    }

    private mutating func nextFrame() -> Frame? {
        if let frame = Frame(at: offset, in: bytes, layout: layout), frame.index == index,
            frame.previous == check
        {
            return frame
        }
        guard case .drawn = layout else { return nil }
        for start: Int in stride(from: offset + 8, to: bytes.count, by: 8) where isLaterHeader(at: start) {
            guard let frame = Frame(at: start, in: bytes, layout: layout) else { continue }
            parts.append(.gap(Gap(index: index, count: Int(frame.index - index), range: offset..<start)))
            return frame
        }
        return nil
    }

    /// A misdirected write can put a frame in a wrong place, so the frames before it must fit into the gap.
    private func isLaterHeader(at start: Int) -> Bool {
        guard let (_, found, distance) = layout.plausibleHeader(at: start, in: bytes) else { return false }
        return found > index && found - distance >= earliestBatch
            && Int(found - index) <= (start - offset) / layout.headerBytes
    }

    /// Whether a write began after the last readable frame. One damaged byte spoils at most one of the three fields of
    /// a frame header that are known in advance.
    var hasUnreadableEnd: Bool {
        guard case .drawn(let nonce) = layout, offset + layout.headerBytes <= bytes.count else {
            return false
        }
        let matches: [Bool] = [
            bytes.littleEndian(UInt32.self, at: offset + 8) == index,
            bytes.littleEndian(UInt32.self, at: offset + 16) == check,
            bytes.littleEndian(UInt64.self, at: offset + 24) == nonce,
        ]
        return matches.count { $0 } >= 2
    }

    /// Whether the header of any later frame follows the last readable one. This searches the rest of the segment.
    var hasLaterHeader: Bool {
        guard case .drawn = layout else { return false }
        return stride(from: offset + 8, to: bytes.count, by: 8).contains(where: isLaterHeader)
    }

    /// The unreadable frames after the last readable one that were fsynced, because a later write began behind them.
    /// That write is unreadable too, but the header of its first frame is recognized despite one damaged byte.
    var fsyncedEnd: Gap? {
        guard case .drawn(let nonce) = layout else { return nil }
        var found: Gap?
        for start: Int in stride(
            from: offset + layout.headerBytes, through: bytes.count - layout.headerBytes, by: 8)
        {
            let stored: UInt32 = bytes.littleEndian(UInt32.self, at: start + 8)
            let hasNonce: Bool = bytes.littleEndian(UInt64.self, at: start + 24) == nonce
            let (count, room): (Int, Int) = (Int(stored) - Int(index), (start - offset) / layout.headerBytes)
            if hasNonce, bytes.littleEndian(UInt32.self, at: start + 12) == 0, (1...room).contains(count),
                isWritten(indexAt: start)
            {
                found = Gap(index: index, count: count, range: offset..<start)
            } else if hasNonce || count == 1, verifiesAsNextWrite(at: start, nonce: nonce) {
                found = Gap(index: index, count: 1, range: offset..<start)
            }
        }
        return found
    }

    /// A power failure can leave a header with its nonce in a new sector and its index in one from an earlier use of the file.
    private func isWritten(indexAt start: Int) -> Bool {
        let sector: Int = (start + 8) / Self.sectorBytes
        return sector == (start + 24) / Self.sectorBytes
            || sector == offset / Self.sectorBytes && hasUnreadableEnd
    }

    /// Whether a small frame has the right checksum once its header says that it begins a write after one lost frame.
    private func verifiesAsNextWrite(at start: Int, nonce: UInt64) -> Bool {
        var copy: [UInt8] = Array(bytes[start...].prefix(Self.maxCorrectedBytes))
        return copy.withUnsafeMutableBytes { (frame: UnsafeMutableRawBufferPointer) -> Bool in
            frame.storeBytes(of: (index + 1).littleEndian, toByteOffset: 8, as: UInt32.self)
            frame.storeBytes(of: 0, toByteOffset: 12, as: UInt32.self)
            frame.storeBytes(of: nonce.littleEndian, toByteOffset: 24, as: UInt64.self)
            return Frame(at: 0, in: UnsafeRawBufferPointer(frame), layout: layout) != nil
        }
    }
}

extension SegmentWalk {
    /// Whether something was written after the last readable frame, other than a write that an earlier start discarded.
    func mayHaveLostLastWrite(_ tail: Tail) -> Bool {
        let rest = SegmentSalvage(after: self)
        let hasLostPreamble: Bool = frames < WriteAheadLog.minimumPreambleRecords && header.number > 1
        return hasLostPreamble || rest.hasUnreadableEnd || tail != .clean && rest.hasLaterHeader
    }
}
