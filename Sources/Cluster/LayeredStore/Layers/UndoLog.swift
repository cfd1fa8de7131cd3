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

    fileprivate func publish(_ bits: UInt64) { word.pointee.store(bits, ordering: .releasing) }
}

/// The words that the present transaction has changed, each with its earlier content. They are set back in
/// reverse, so that readers meet only states that they could have met on the way there.
struct UndoLog {
    private var changes: [(word: SharedWord, bits: UInt64)] = []

    mutating func set(_ word: SharedWord, to bits: UInt64) {
        changes.append((word, word.bits))
        word.publish(bits)
    }

    mutating func set(_ word: SharedWord, to pointer: UnsafeMutableRawPointer) {
        set(word, to: UInt64(UInt(bitPattern: pointer)))
    }

    mutating func keep() { changes.removeAll(keepingCapacity: changes.count < 8192) }

    mutating func takeBack() {
        for (word, bits) in changes.reversed() { word.publish(bits) }
        keep()
    }
}
