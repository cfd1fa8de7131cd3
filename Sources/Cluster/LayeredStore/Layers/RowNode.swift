import Coordination

/// A version of a row in memory, as it lies in its layer:
///
///     0    8    the next version, or 0
///     8    8    number of the transaction that wrote it
///     16   4    bytes of the key
///     20   4    bytes of the value; all ones where the row is removed
///     24   …    key, value
///
/// Everything but the link is written once, before a link leads here, or by the transaction that nobody else
/// sees yet.
struct RowNode: Equatable {
    /// About what a version takes beside its key and value: its header, its share of the tree, and padding.
    static let overhead = headerBytes + 16 + 4
    private static let headerBytes = 24
    private static let removedMark = UInt32.max

    let address: UnsafeMutableRawPointer

    static func byteCount(key: Int, value: Int) -> Int { headerBytes + key + value }

    init(address: UnsafeMutableRawPointer) { self.address = address }

    /// Writes a version into memory of `byteCount`; nil as value: the row is removed.
    init(
        at address: UnsafeMutableRawPointer, key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer?,
        transaction: UInt64, next: RowNode?
    ) {
        self.address = address
        link.initialize(to: next?.address)
        address.storeBytes(of: transaction, toByteOffset: 8, as: UInt64.self)
        address.storeBytes(of: UInt32(key.count), toByteOffset: 16, as: UInt32.self)
        address.storeBytes(
            of: value.map { UInt32($0.count) } ?? Self.removedMark, toByteOffset: 20, as: UInt32.self)
        if let start = key.baseAddress { content.copyMemory(from: start, byteCount: key.count) }
        if let value, let start = value.baseAddress {
            (content + key.count).copyMemory(from: start, byteCount: value.count)
        }
    }

    @inline(__always) var transaction: UInt64 { address.load(fromByteOffset: 8, as: UInt64.self) }
    @inline(__always) var isRemoval: Bool {
        address.load(fromByteOffset: 20, as: UInt32.self) == Self.removedMark
    }

    @inline(__always) private var content: UnsafeMutableRawPointer { address + Self.headerBytes }
    @inline(__always) private var keyCount: Int { Int(address.load(fromByteOffset: 16, as: UInt32.self)) }

    @inline(__always) var key: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: content, count: keyCount)
    }

    /// Empty where the row is removed.
    @inline(__always) var value: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: content + keyCount, count: valueCount)
    }

    private var valueCount: Int {
        isRemoval ? 0 : Int(address.load(fromByteOffset: 20, as: UInt32.self))
    }

    /// Takes another value of the same length, while nobody but the transaction that wrote the version sees
    /// it.
    func overwrite(_ value: UnsafeRawBufferPointer) -> Bool {
        guard !isRemoval, value.count == valueCount else { return false }
        if let start = value.baseAddress {
            (content + keyCount).copyMemory(from: start, byteCount: value.count)
        }
        return true
    }

    @inline(__always) private var link: SharedWord { SharedWord(at: address) }
    @inline(__always) var next: RowNode? { link.pointer.map(RowNode.init(address:)) }

    /// A rollback unlinks every version of its transaction, so their own links need not be set back.
    func setNext(_ node: RowNode, _ undo: inout UndoLog) {
        guard transaction == node.transaction else { return undo.set(link, to: node.address) }
        link.publish(UInt64(UInt(bitPattern: node.address)))
    }
}

/// A place among the versions of a table: behind all smaller keys, and behind the versions of `key` that were
/// written after `transaction`.
struct RowPlace {
    let key: UnsafeRawBufferPointer
    let transaction: UInt64

    @inline(__always) func isBehind(_ node: RowNode) -> Bool {
        let order = compareBytes(node.key, key)
        return order < 0 || order == 0 && node.transaction > transaction
    }
}
