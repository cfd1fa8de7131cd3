/// Memory that is given out in pieces and taken back all at once.
final class Arena {
    private var chunks: [UnsafeMutableRawPointer] = []
    private var free = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    private var chunkBytes = 4 << 10
    private let scratch: ScratchSpace?
    private var scratchChunks: [any ScratchMemory] = []
    /// Of the chunks that were allocated since `beginTransaction`.
    private var transactionBytes: Int = 0

    static let cacheLine = 64
    private static let largestChunk = 1 << 20
    private static let scratchChunkBytes: Int = 16 << 20

    init(scratch: ScratchSpace? = nil) { self.scratch = scratch }

    deinit { for chunk in chunks { chunk.deallocate() } }

    func beginTransaction() { transactionBytes = 0 }

    /// `count` bytes at an address that 8 divides, and `cacheLine` where that divides every count.
    func allocate(_ count: Int) -> UnsafeMutableRawPointer {
        let rounded = (count + 7) & ~7
        if rounded > free.count, !continueInScratchSpace(for: rounded) {
            if rounded > chunkBytes / 4, !chunks.isEmpty || rounded > chunkBytes {
                return allocateChunk(rounded)
            }
            free = UnsafeMutableRawBufferPointer(start: allocateChunk(chunkBytes), count: chunkBytes)
            chunkBytes = min(chunkBytes * 2, Arena.largestChunk)
        }
        let piece = free.baseAddress!
        free = UnsafeMutableRawBufferPointer(rebasing: free[rounded...])
        return piece
    }

    private func continueInScratchSpace(for count: Int) -> Bool {
        guard let scratch, transactionBytes >= scratch.heapBytes,
            let chunk: any ScratchMemory = scratch.allocate(
                max(count, Self.scratchChunkBytes), transactionBytes)
        else { return false }
        scratchChunks.append(chunk)
        free = chunk.bytes
        transactionBytes += free.count
        return true
    }

    private func allocateChunk(_ count: Int) -> UnsafeMutableRawPointer {
        transactionBytes += count
        let chunk = UnsafeMutableRawPointer.allocate(byteCount: count, alignment: Arena.cacheLine)
        chunks.append(chunk)
        return chunk
    }
}
