/// A block of a `RowTree`, in three lines of the processor's cache:
///
///     0    8         which slots are in use, in the order of their rows (`SlotOrder`)
///     8    8         the first version that the block leads to
///     16   4         length of the prefix that all keys share that can ever be looked for here
///     20   1         slots that have been written
///     21   1         1 where the targets are versions, 0 where they are blocks
///     24   4 × 14    each slot's excerpt: the four bytes of its key behind the prefix
///     80   8 × 14    each slot's target
///
/// Excerpts decide most comparisons without a look at the key, which lies elsewhere. A slot is written before
/// the order names it, and never for another key: a reader may still have an order that names it.
struct TreeBlock {
    static let slots = 14
    private static let byteCount = 192

    let address: UnsafeMutableRawPointer

    init(address: UnsafeMutableRawPointer) { self.address = address }

    /// `targets` are in order. Keys up to that of `limit` are looked for here; nil: up to any.
    init(in arena: Arena, isLeaf: Bool, targets: ArraySlice<UnsafeMutableRawPointer>, limit: RowNode?) {
        address = arena.allocate(Self.byteCount)
        address.storeBytes(of: isLeaf, toByteOffset: 21, as: Bool.self)
        let first = row(of: targets[targets.startIndex])
        let shared = limit.map { zip(first.key, $0.key).prefix { $0 == $1 }.count } ?? 0
        address.storeBytes(of: first.address, toByteOffset: 8, as: UnsafeMutableRawPointer.self)
        address.storeBytes(of: UInt32(shared), toByteOffset: 16, as: UInt32.self)
        written = 0
        for target in targets { write(target) }
        orderWord.initialize(to: SlotOrder(ascending: targets.count).bits)
    }

    // MARK: reading

    @inline(__always) var order: SlotOrder { SlotOrder(bits: orderWord.bits) }
    @inline(__always) var isLeaf: Bool { address.load(fromByteOffset: 21, as: Bool.self) }
    @inline(__always) var firstRow: RowNode {
        RowNode(address: address.load(fromByteOffset: 8, as: UnsafeMutableRawPointer.self))
    }

    @inline(__always) func target(in slot: Int) -> UnsafeMutableRawPointer { targetWord(slot).pointer! }
    @inline(__always) func child(in slot: Int) -> TreeBlock { TreeBlock(address: target(in: slot)) }

    /// The rank of the last entry before `place`. The first entry is before it, or the search would not be
    /// here.
    @inline(__always)
    func rank(before place: RowPlace, in order: SlotOrder) -> Int {
        let wanted = excerpt(of: place.key)
        var (before, behind) = (0, order.count)
        while behind &- before > 1 {
            let middle = (before &+ behind) >> 1
            let slot = order[middle]
            let found = excerpts[slot]
            if found == wanted ? place.isBehind(row(of: target(in: slot))) : found < wanted {
                before = middle
            } else {
                behind = middle
            }
        }
        return before
    }

    @inline(__always) private func row(of target: UnsafeMutableRawPointer) -> RowNode {
        isLeaf ? RowNode(address: target) : TreeBlock(address: target).firstRow
    }

    /// Zeros stand for the bytes that a short key lacks, so a smaller excerpt always means an earlier key.
    @inline(__always) private func excerpt(of key: UnsafeRawBufferPointer) -> UInt32 {
        let start = Int(address.load(fromByteOffset: 16, as: UInt32.self))
        if start &+ 4 <= key.count {
            return key.loadUnaligned(fromByteOffset: start, as: UInt32.self).bigEndian
        }
        return (start..<start &+ 4).reduce(0) { $0 << 8 | ($1 < key.count ? UInt32(key[$1]) : 0) }
    }

    // MARK: writing

    /// False where no slot is left.
    func insert(_ target: UnsafeMutableRawPointer, at rank: Int, _ undo: inout UndoLog) -> Bool {
        let slot = written
        guard slot < Self.slots else { return false }
        write(target)
        undo.set(orderWord, to: order.inserting(slot, at: rank).bits)
        return true
    }

    /// `child` begins with the same version as the block that it replaces.
    func replaceChild(in slot: Int, by child: TreeBlock, _ undo: inout UndoLog) {
        undo.set(targetWord(slot), to: child.address)
    }

    private func write(_ target: UnsafeMutableRawPointer) {
        excerpts[written] = excerpt(of: row(of: target).key)
        targetWord(written).initialize(to: target)
        written += 1
    }

    // MARK: fields

    private var written: Int {
        get { Int(address.load(fromByteOffset: 20, as: UInt8.self)) }
        nonmutating set { address.storeBytes(of: UInt8(newValue), toByteOffset: 20, as: UInt8.self) }
    }

    @inline(__always) private var orderWord: SharedWord { SharedWord(at: address) }
    @inline(__always) private func targetWord(_ slot: Int) -> SharedWord {
        SharedWord(at: address + 80 + slot &* 8)
    }
    @inline(__always) private var excerpts: UnsafeMutablePointer<UInt32> {
        (address + 24).assumingMemoryBound(to: UInt32.self)
    }
}

/// The slots of a block in the order of their rows, in one word, as in Masstree (Mao, Kohler and Morris,
/// 2012): the lowest four bits count them, and four bits each name them.
struct SlotOrder: Equatable {
    let bits: UInt64

    init(bits: UInt64) { self.bits = bits }
    init(ascending count: Int) { bits = 0xEDCB_A987_6543_2100 | UInt64(count) }

    @inline(__always) var count: Int { Int(bits & 15) }
    @inline(__always) subscript(rank: Int) -> Int { Int(bits &>> (4 &* rank &+ 4) & 15) }

    func inserting(_ slot: Int, at rank: Int) -> SlotOrder {
        let shift = UInt64(4 * rank + 4)
        let staying = bits & (1 << shift - 1)
        return SlotOrder(bits: (staying + 1) | UInt64(slot) << shift | (bits - staying) << 4)
    }
}
