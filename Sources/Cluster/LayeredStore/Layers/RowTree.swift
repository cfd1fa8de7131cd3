/// A B+ tree that leads to some of the versions of a `RowList`, so that a search need not walk the list. A
/// large layer is far larger than the processor's cache: a skip list misses the cache at most of its steps,
/// and this tree once a level.
///
/// Readers never wait. A block gains an entry by one atomic store; a full block is left as it is, and new
/// blocks take its place. A reader that is in the old block still comes to a version before its place, and
/// goes on in the list.
final class RowTree: @unchecked Sendable {
    /// The blocks that take the place of a full one.
    private typealias Successors = (left: TreeBlock, right: TreeBlock?)

    private let arena = Arena()
    private let root: SharedWord
    /// The writer's, kept so that a split allocates nothing else.
    private var targets: [UnsafeMutableRawPointer] = []

    /// `head` stands before all versions.
    init(head: RowNode) {
        let leaf = TreeBlock(in: arena, isLeaf: true, targets: [head.address], limit: nil)
        root = SharedWord(at: arena.allocate(Arena.cacheLine))
        root.initialize(to: leaf.address)
    }

    private var rootBlock: TreeBlock { TreeBlock(address: root.pointer!) }

    // MARK: reading

    /// The nearest version before `place` that the tree has, or the head.
    func last(before place: RowPlace) -> RowNode {
        descend { block, order in block.rank(before: place, in: order) }
    }

    var last: RowNode { descend { _, order in order.count - 1 } }

    @inline(__always)
    private func descend(by rank: (TreeBlock, SlotOrder) -> Int) -> RowNode {
        var block = rootBlock
        while true {
            let order = block.order
            let target = block.target(in: order[rank(block, order)])
            if block.isLeaf { return RowNode(address: target) }
            // Otherwise the target may be the left half of a block that has been split, and the place far to
            // its right.
            if block.order == order { block = TreeBlock(address: target) }
        }
    }

    // MARK: writing

    /// `node` is in the list already.
    func add(_ node: RowNode, _ undo: inout UndoLog) {
        guard let (left, right) = add(node, to: rootBlock, before: nil, &undo) else { return }
        let top = right.map {
            TreeBlock(in: arena, isLeaf: false, targets: [left.address, $0.address], limit: nil)
        }
        undo.set(root, to: (top ?? left).address)
    }

    /// `neighbour` begins where `block` ends. Returns nil where the block had room.
    private func add(
        _ node: RowNode, to block: TreeBlock, before neighbour: TreeBlock?, _ undo: inout UndoLog
    ) -> Successors? {
        let order = block.order
        let isLast = node.next == nil
        let place = RowPlace(key: node.key, transaction: node.transaction)
        let rank = isLast ? order.count - 1 : block.rank(before: place, in: order)
        var added: UnsafeMutableRawPointer? = node.address
        var replacement: TreeBlock?
        if !block.isLeaf {
            let next = rank + 1 < order.count ? block.child(in: order[rank + 1]) : neighbour
            guard let (left, right) = add(node, to: block.child(in: order[rank]), before: next, &undo) else {
                return nil
            }
            (replacement, added) = (left, right?.address)
        }
        if let added, !block.insert(added, at: rank + 1, &undo) {
            targets.removeAll(keepingCapacity: true)
            for rank in 0..<order.count { targets.append(block.target(in: order[rank])) }
            if let replacement { targets[rank] = replacement.address }
            targets.insert(added, at: rank + 1)
            return makeBlocks(isLeaf: block.isLeaf, limit: neighbour?.firstRow, isAppending: isLast)
        }
        // Last, so that a reader that finds the left half can find the right one.
        if let replacement { block.replaceChild(in: order[rank], by: replacement, &undo) }
        return nil
    }

    /// One block is enough for `targets` where transactions that failed have used up slots.
    private func makeBlocks(isLeaf: Bool, limit: RowNode?, isAppending: Bool) -> Successors {
        guard targets.count > TreeBlock.slots else {
            return (TreeBlock(in: arena, isLeaf: isLeaf, targets: targets[...], limit: limit), nil)
        }
        // Ascending keys never come back to the left block, so that is filled.
        let cut = isAppending ? TreeBlock.slots : targets.count / 2
        let right = TreeBlock(in: arena, isLeaf: isLeaf, targets: targets[cut...], limit: limit)
        return (TreeBlock(in: arena, isLeaf: isLeaf, targets: targets[..<cut], limit: right.firstRow), right)
    }
}
