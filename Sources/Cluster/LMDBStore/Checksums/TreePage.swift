import Glibc

/// A branch or leaf page of an LMDB 0.9 B+tree, in the byte order of the machine:
///
///     0    page number (8), padding (2), flags (2)
///     12   end of the node offsets (2), start of the nodes (2); the bytes between the two are unused
///     16   the offset of each node (2), in key order
///
/// Only `isWellFormed` may be called on bytes that have not been verified.
struct TreePage {
    static let headerBytes: Int = 16

    let start: UnsafeRawPointer

    var number: Int { start.load(as: Int.self) }
    var isBranch: Bool { flags & 1 != 0 }
    var offsetsEnd: Int { Int(start.load(fromByteOffset: 12, as: UInt16.self)) }
    var nodesStart: Int { Int(start.load(fromByteOffset: 14, as: UInt16.self)) }
    var count: Int { (offsetsEnd &- Self.headerBytes) >> 1 }
    private var flags: UInt16 { start.load(fromByteOffset: 10, as: UInt16.self) }

    @inline(__always)
    subscript(index: Int) -> TreeNode { TreeNode(start: start + offset(of: index)) }

    @inline(__always)
    private func offset(of index: Int) -> Int {
        Int(start.load(fromByteOffset: Self.headerBytes &+ index &* 2, as: UInt16.self))
    }

    /// The first index from `lowest` on whose key is not before `key`, and whether the two keys are equal.
    @inline(__always)
    func search(_ key: UnsafeRawBufferPointer, from lowest: Int) -> (index: Int, isExact: Bool) {
        var (low, high): (Int, Int) = (lowest, count)
        while low < high {
            let middle: Int = (low &+ high) >> 1
            let order: Int = self[middle].compare(with: key)
            if order == 0 { return (middle, true) }
            if order < 0 { low = middle &+ 1 } else { high = middle }
        }
        return (low, false)
    }

    /// Whether `key` lies between the first and the last key of this leaf.
    @inline(__always)
    func spans(_ key: UnsafeRawBufferPointer) -> Bool {
        self[0].compare(with: key) <= 0 && self[count &- 1].compare(with: key) >= 0
    }

    /// The node of a branch page below which `key` belongs. The first node of a branch has no key.
    @inline(__always)
    func branch(for key: UnsafeRawBufferPointer) -> Int {
        let (index, isExact): (Int, Bool) = search(key, from: 1)
        return isExact ? index : index &- 1
    }

    /// Whether the header has this page number and every node lies within the page.
    func isWellFormed(number: Int, pageBytes: Int) -> Bool {
        guard self.number == number, flags & 7 == 1 || flags & 7 == 2, Self.headerBytes < offsetsEnd,
            offsetsEnd <= nodesStart, nodesStart <= pageBytes, count > 0
        else { return false }
        for index in 0..<count {
            let offset: Int = offset(of: index)
            guard offset >= nodesStart, offset + TreeNode.headerBytes <= pageBytes else { return false }
            let node: TreeNode = self[index]
            let valueBytes: Int = isBranch ? 0 : node.hasOverflow ? 8 : node.valueBytes
            guard offset + TreeNode.headerBytes + node.key.count + valueBytes <= pageBytes else {
                return false
            }
            if !isBranch, node.isTable, node.hasOverflow || valueBytes != TreeNode.tableBytes { return false }
        }
        return true
    }

    /// The number of pages of a large value, if this is the first of them and has this page number.
    func overflowPages(number: Int) -> Int? {
        guard self.number == number, flags & 7 == 4 else { return nil }
        return Int(start.load(fromByteOffset: 12, as: UInt32.self))
    }
}

/// An entry of a `TreePage`: size of the value (4), flags (2), size of the key (2), key, value. In a branch page,
/// the first six bytes are the number of the child page instead.
struct TreeNode {
    static let headerBytes: Int = 8
    /// The record of a table ends with the number of its root page, or -1 if the table is empty.
    static let tableBytes: Int = 48

    let start: UnsafeRawPointer

    var valueBytes: Int { Int(start.loadUnaligned(as: UInt32.self)) }
    var child: Int { valueBytes | Int(flags) << 32 }
    /// The value has pages of its own, and the node holds the number of the first.
    var hasOverflow: Bool { flags & 1 != 0 }
    var overflowPage: Int { value.loadUnaligned(as: Int.self) }
    /// The value is the record of a table.
    var isTable: Bool { flags & 2 != 0 }
    var tableRoot: Int { value.loadUnaligned(fromByteOffset: Self.tableBytes - 8, as: Int.self) }
    var key: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: start + Self.headerBytes, count: keyBytes)
    }
    var value: UnsafeRawPointer { start + Self.headerBytes + keyBytes }
    private var flags: UInt16 { start.loadUnaligned(fromByteOffset: 4, as: UInt16.self) }
    private var keyBytes: Int { Int(start.loadUnaligned(fromByteOffset: 6, as: UInt16.self)) }

    /// Negative if this node's key comes before `other`, which must not be empty.
    @inline(__always)
    func compare(with other: UnsafeRawBufferPointer) -> Int {
        let order: Int32 = memcmp(
            start + Self.headerBytes, other.baseAddress.unsafelyUnwrapped, min(keyBytes, other.count))
        return order != 0 ? Int(order) : keyBytes &- other.count
    }
}
