import Coordination

/// What a layered store rests on: ordered tables in a file, changed by one transaction after the other, which are numbered
/// upwards. A restart finds the state that was made the point last, whatever else the file holds.
///
/// The rules of layers and points are the store's, and the same over every file. There are two: LMDB's, and a simulated
/// one that loses power.
public protocol DataFile: AnyObject, Sendable {
    /// A view of what is committed, to be used again and again by one thread at a time. The file outlives it.
    func makeView() -> any DataFileView
    /// Commits what `body` writes; nobody else writes meanwhile. Nothing of it is there when this throws, with `.full`
    /// where the disk has no room. Committed is not durable.
    func write(_ body: (any DataFileTransaction) throws -> Void) throws
    /// Hands what is committed to the disk and waits until the disk has taken it, so that `synchronize` finds
    /// little to do. It makes nothing durable. Throws like `synchronize`, with the same consequences.
    func writeBack() throws

    // MARK: points

    /// What is committed. Nobody writes meanwhile.
    func holdLatest() throws -> any HeldState
    /// Makes what is committed durable. Once it has thrown nobody knows what of it is, nor whether what is read is what was
    /// written: the system takes what it could not write for written.
    func synchronize() throws
    /// Has a restart find that state, which must be durable. Throws like `synchronize`.
    func makePoint(_ state: any HeldState) throws

    // MARK: room

    /// Bytes up to the end of what was ever in use.
    var usedBytes: Int { get }
    /// More bytes the file may not have, whatever the disk has room for; nil: any number.
    var byteLimit: Int? { get }
    /// Asks the disk for room for `bytes` behind what is in use. False when it was not asked, as somebody else does that now.
    func setRoomAside(for bytes: Int) -> Bool
    /// Whether the disk refused that when it was asked last.
    var isSpaceLow: Bool { get }
    var size: DataFileSize { get }
}

public protocol DataFileTransaction: OrderedTransaction {
    /// About how many bytes of the file it has changed so far, when it writes in the order of the keys.
    var changedBytes: Int { get }
}

public struct DataFileSize: Hashable, Sendable {
    /// Bytes up to the last page in use, now and at the point.
    public var file = 0
    public var point = 0
    /// Bytes of pages that hold something.
    public var inUse = 0

    public init() {}
}

/// Sees the file as it is when a use begins, until that ends.
public protocol DataFileView: OrderedReader {
    func begin() throws
    func end()
    /// A cursor that its owner keeps from one use to the next, and then has seek first.
    func makeCursor(in table: StoreTable) -> any DataFileCursor
}

public protocol DataFileCursor: OrderedCursor {
    /// Stands nowhere from now on.
    func release()
}

/// A committed state, which stays as it is in the file for as long as this lives; to be read by one thread at a time.
public protocol HeldState: OrderedView {
    /// Of the last transaction that it has.
    var number: UInt64 { get }
}
