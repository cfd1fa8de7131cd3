/// Memory that is given out in pieces and taken back all at once.
final class Arena {
    private var chunks: [UnsafeMutableRawPointer] = []
    private var free = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    private var chunkBytes = 4 << 10

    static let cacheLine = 64
    private static let largestChunk = 1 << 20

    deinit { for chunk in chunks { chunk.deallocate() } }

    /// `count` bytes at an address that 8 divides, and `cacheLine` where that divides every count.
    func allocate(_ count: Int) -> UnsafeMutableRawPointer {
        let rounded = (count + 7) & ~7
        if rounded > free.count {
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

    private func allocateChunk(_ count: Int) -> UnsafeMutableRawPointer {
        let chunk = UnsafeMutableRawPointer.allocate(byteCount: count, alignment: Arena.cacheLine)
        chunks.append(chunk)
        return chunk
    }
}
