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
