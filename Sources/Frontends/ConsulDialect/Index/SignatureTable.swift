/// The `CheckSignature` of every node that has checks, as a bit-sliced signature file.
///
/// Each node has a slot. One word holds the same bit of 64 slots, so a query reads one word for each of its own bits and
/// each 64 nodes.
struct SignatureTable: Sendable {
    /// For each 64 slots, one word for each bit of a signature. A free slot has no bits, so no query matches it.
    private var blocks: [[UInt64]] = []
    /// The key of the node in each slot.
    private var keys: [[UInt8]] = []
    private var freeSlots: [Int] = []

    /// Returns the slot.
    mutating func insert(_ signature: CheckSignature, ofNode key: [UInt8]) -> Int {
        let slot: Int = freeSlots.popLast() ?? keys.count
        if slot == keys.count { keys.append(key) } else { keys[slot] = key }
        if slot / 64 == blocks.count { blocks.append(Array(repeating: 0, count: CheckSignature.bitCount)) }
        let mask: UInt64 = 1 << UInt64(slot % 64)
        blocks[slot / 64].withUnsafeMutableBufferPointer { slices in
            signature.visitSetBits { slices[$0] |= mask }
        }
        return slot
    }

    mutating func remove(_ slot: Int) {
        let mask: UInt64 = ~(1 << UInt64(slot % 64))
        blocks[slot / 64].withUnsafeMutableBufferPointer { slices in
            for bit: Int in slices.indices { slices[bit] &= mask }
        }
        keys[slot] = []
        freeSlots.append(slot)
    }

    /// The keys of the nodes that match, in no particular order. Returns nil if there are more than `limit`.
    func nodes(matching query: SignatureQuery, limit: Int) -> [[UInt8]]? {
        var found: [[UInt8]] = []
        for block: Int in blocks.indices {
            var rest: UInt64 = query.matches(in: blocks[block])
            guard found.count + rest.nonzeroBitCount <= limit else { return nil }
            while rest != 0 {
                found.append(keys[64 * block + rest.trailingZeroBitCount])
                rest &= rest - 1
            }
        }
        return found
    }
}
