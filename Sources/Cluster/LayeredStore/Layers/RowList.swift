import Coordination

/// The rows of one table that are not in the data file yet: a linked list of their versions, by key and of
/// each key the newest first. One thread writes while any number read without waiting: they follow links that
/// are set last, and pass over what transactions wrote that they do not see. Nothing is freed before the
/// whole layer is.
///
/// A search starts at a version nearby, which `RowTree` finds. A copy-on-write tree of the rows would copy a
/// path for every transaction while a reader is open. Here a view is a transaction's number, and a
/// transaction that fails is unlinked.
final class RowList: @unchecked Sendable {
    private let arena: Arena
    private let head: RowNode
    private let tree: RowTree
    /// The last version before the latest transaction wrote to this list.
    private let earlierTail: SharedWord

    // The writer's.
    /// Behind the last version an ascending key goes without a search.
    private var tail: RowNode
    /// The version in front of the place where the writer has looked or written last: what it wants next is
    /// often there.
    private(set) var finger: RowNode
    private var latestTransaction: UInt64 = 0
    private var random: UInt64 = 0x9E37_79B9_7F4A_7C15

    init(scratch: ScratchSpace? = nil) {
        arena = Arena(scratch: scratch)
        let empty = UnsafeRawBufferPointer(start: nil, count: 0)
        head = RowNode(
            at: arena.allocate(RowNode.byteCount(key: 0, value: 0)), key: empty, value: empty, transaction: 0,
            next: nil)
        tree = RowTree(head: head)
        earlierTail = SharedWord(at: arena.allocate(8))
        earlierTail.initialize(to: head.address)
        tail = head
        finger = head
    }

    var isEmpty: Bool { first == nil }
    var first: RowNode? { head.next }

    // MARK: reading

    /// The first version whose key is not before `key` and that, where it is the same key, was not written
    /// after `transaction`.
    func firstNotBefore(_ key: UnsafeRawBufferPointer, at transaction: UInt64) -> RowNode? {
        neighbours(of: RowPlace(key: key, transaction: transaction)).behind
    }

    /// The last version whose key is before `key`, which is the oldest of its row.
    func last(before key: UnsafeRawBufferPointer) -> RowNode? {
        let node = neighbours(of: RowPlace(key: key, transaction: .max)).before
        return node == head ? nil : node
    }

    var last: RowNode? {
        var node = tree.last
        while let next = node.next { node = next }
        return node == head ? nil : node
    }

    /// A version behind which the transaction sees nothing. It spares a reader the steps over all that a large
    /// transaction has appended so far.
    func last(seenBy transaction: UInt64) -> RowNode? {
        let node: RowNode? = last
        guard let node, node.transaction > transaction else { return node }
        return earlierTail.pointer.flatMap { $0 == head.address ? nil : RowNode(address: $0) }
    }

    /// `behind` is the version that was compared, as the writer may have put others before it since.
    private func neighbours(of place: RowPlace) -> (before: RowNode, behind: RowNode?) {
        var node = tree.last(before: place)
        while let next = node.next {
            guard place.isBehind(next) else { return (node, next) }
            node = next
        }
        return (node, nil)
    }

    // MARK: writing

    /// Adds a version; nil as value removes the row. Nil is returned where a version of the same transaction
    /// took the new value.
    func insert(
        _ value: UnsafeRawBufferPointer?, for key: UnsafeRawBufferPointer, by transaction: UInt64,
        isLikelyLast: Bool, _ undo: inout UndoLog
    ) -> RowNode? {
        noteWriter(transaction)
        if isLikelyLast, compareBytes(tail.key, key) < 0 {
            finger = tail
        } else if let present = version(of: key, for: transaction), present.transaction == transaction,
            let value, present.overwrite(value)
        {
            return nil
        }
        let node: RowNode = link(value, for: key, by: transaction, &undo)
        if drawsPlaceInTree(oneIn: 2) { tree.add(node, &undo) }
        return node
    }

    /// As `insert`, for one of many removals in ascending order. They are small and adjacent in memory, so a search
    /// walks them quickly and the tree needs few of them.
    func insertRemovalInRun(of key: UnsafeRawBufferPointer, by transaction: UInt64, _ undo: inout UndoLog) {
        noteWriter(transaction)
        moveFinger(to: RowPlace(key: key, transaction: transaction))
        finger = link(nil, for: key, by: transaction, &undo)
        if drawsPlaceInTree(oneIn: 16) { tree.add(finger, &undo) }
    }

    @inline(__always)
    private func noteWriter(_ transaction: UInt64) {
        guard transaction != latestTransaction else { return }
        latestTransaction = transaction
        arena.beginTransaction()
        earlierTail.publish(UInt64(UInt(bitPattern: tail.address)))
    }

    /// Puts a new version behind the finger.
    @inline(__always)
    private func link(
        _ value: UnsafeRawBufferPointer?, for key: UnsafeRawBufferPointer, by transaction: UInt64,
        _ undo: inout UndoLog
    ) -> RowNode {
        let next = finger.next
        let node = RowNode(
            at: arena.allocate(RowNode.byteCount(key: key.count, value: value?.count ?? 0)), key: key,
            value: value, transaction: transaction, next: next)
        finger.setNext(node, &undo)
        if next == nil { tail = node }
        return node
    }

    /// The newest version of the row that `transaction` sees, found by the writer.
    func version(of key: UnsafeRawBufferPointer, for transaction: UInt64) -> RowNode? {
        guard let node = moveFinger(before: key, at: transaction), compareBytes(node.key, key) == 0 else {
            return nil
        }
        return node
    }

    /// As `firstNotBefore`, for the writer: what it then inserts there needs no second search.
    func moveFinger(before key: UnsafeRawBufferPointer, at transaction: UInt64) -> RowNode? {
        moveFinger(to: RowPlace(key: key, transaction: transaction))
        return finger.next
    }

    /// After an `UndoLog` has unlinked versions, the writer must not start from one of them.
    func forgetPlaces() {
        tail = last ?? head
        finger = head
    }

    /// A key's next version comes before what was written last, and the next of ascending keys behind it.
    private func moveFinger(to place: RowPlace) {
        if finger == head || place.isBehind(finger) {
            guard let next = finger.next, place.isBehind(next) else { return }
            finger = next
            guard let next = finger.next, place.isBehind(next) else { return }
        }
        finger = neighbours(of: place).before
    }

    /// Usually every other version on average, which halves the tree for one more step of a search. By lot, since any
    /// fixed rhythm leaves out all versions of some keys that are written in turn.
    private func drawsPlaceInTree(oneIn powerOfTwo: UInt64) -> Bool {
        random ^= random << 13
        random ^= random >> 7
        random ^= random << 17
        return random & (powerOfTwo - 1) == 0
    }
}
