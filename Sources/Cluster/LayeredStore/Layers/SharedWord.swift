import Synchronization

/// A word in a layer that the writer changes while others read it. A reader that finds an address here sees
/// what was written at that address before.
struct SharedWord {
    private let word: UnsafeMutablePointer<Atomic<UInt64>>

    @inline(__always) init(at address: UnsafeMutableRawPointer) {
        word = address.assumingMemoryBound(to: Atomic<UInt64>.self)
    }

    @inline(__always) var bits: UInt64 { word.pointee.load(ordering: .acquiring) }
    @inline(__always) var pointer: UnsafeMutableRawPointer? {
        UnsafeMutableRawPointer(bitPattern: UInt(bits))
    }

    /// While no reader can come here.
    func initialize(to bits: UInt64) { word.initialize(to: Atomic(bits)) }
    func initialize(to pointer: UnsafeMutableRawPointer?) {
        initialize(to: UInt64(UInt(bitPattern: pointer)))
    }

    /// A change that a rollback must take back goes through `UndoLog` instead.
    func publish(_ bits: UInt64) { word.pointee.store(bits, ordering: .releasing) }
}
