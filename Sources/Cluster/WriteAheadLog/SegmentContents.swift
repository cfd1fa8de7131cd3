import Automata

/// The bytes of a segment, with zeros in place of the blocks that the disk cannot read. Those then look like any other
/// damage. The caller deallocates `buffer`.
struct SegmentContents {
    /// Each attempt at a bad sector can take seconds, and a disk with more of them is not worth the wait.
    private static let unreadableBlocksLimit: Int = 256

    let buffer: UnsafeMutableRawBufferPointer
    /// In ascending order.
    private(set) var unreadable: [Range<Int>] = []

    var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(buffer) }

    /// Throws if no block of the file can be read, or too many cannot.
    ///
    /// - Parameter count: How many bytes the caller needs; nil for all. After a read error it gets all of them anyway.
    init(of file: LogFile, count: Int? = nil) throws(FileError) {
        do {
            buffer = try file.contents(count)
            return
        } catch {
            guard error.code == .failed else { throw error }
        }
        buffer = .allocate(byteCount: file.size, alignment: 16)
        let blocks: Int = (file.size + SystemFile.blockBytes - 1) / SystemFile.blockBytes
        for start: Int in stride(from: 0, to: file.size, by: SystemFile.blockBytes) {
            let range: Range<Int> = start..<min(start + SystemFile.blockBytes, file.size)
            let block = UnsafeMutableRawBufferPointer(rebasing: buffer[range])
            do { try file.read(into: block, at: start) } catch {
                block.initializeMemory(as: UInt8.self, repeating: 0)
                unreadable.append(range)
                if unreadable.count == blocks || unreadable.count > Self.unreadableBlocksLimit {
                    buffer.deallocate()
                    throw error
                }
            }
        }
    }
}

extension SegmentSalvage {
    /// Whether more than the last write may be missing after the last readable frame, and no frame header shows how much.
    func mayHaveLostEarlierWrites(_ end: EndMarker.End?, unreadable: [Range<Int>]) -> Bool {
        if let end, index < end.lastWrite, Int(index) + (fsyncedEnd?.count ?? 0) < Int(end.lastWrite) {
            return true
        }
        // An unreadable block can hold any number of writes, if the frames reach it.
        guard let block: Range<Int> = unreadable.first(where: { $0.upperBound > offset }) else {
            return false
        }
        return block.lowerBound < offset + FrameLayout.drawn(nonce: 1).headerBytes || hasUnreadableEnd
            || hasLaterHeader
    }
}
