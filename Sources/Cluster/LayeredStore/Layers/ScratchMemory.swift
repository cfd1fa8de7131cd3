/// Memory that is backed by a file, so that the kernel can write it out and reclaim it. It lives as long as the object.
package protocol ScratchMemory: AnyObject {
    var bytes: UnsafeMutableRawBufferPointer { get }
}

/// Where a transaction keeps its writes once they are too many for the heap. The memory of a command then has a bound,
/// however much stored data it rewrites.
package struct ScratchSpace: Sendable {
    /// What one transaction may write to one table on the heap. An ordinary batch of commands stays below it.
    package var heapBytes: Int = 64 << 20
    /// Returns page-aligned memory, or nil if too little disk space would stay free to flush `total` bytes.
    let allocate: @Sendable (_ bytes: Int, _ total: Int) -> (any ScratchMemory)?

    package init(allocate: @escaping @Sendable (_ bytes: Int, _ total: Int) -> (any ScratchMemory)?) {
        self.allocate = allocate
    }
}
