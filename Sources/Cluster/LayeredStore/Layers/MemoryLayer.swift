import Coordination
import Synchronization

/// What transactions have written since the layer was begun, in memory. The one in use takes what is written; a sealed
/// one is on its way to the data file and does not change.
final class MemoryLayer: @unchecked Sendable {
    /// Versions that were written, and the bytes of their keys and values.
    struct Amount {
        var versions = 0
        var contentBytes = 0

        mutating func add(versions: Int, bytes: Int) {
            self.versions += versions
            contentBytes += bytes
        }
    }

    private let lists: [RowList]

    // The writer's, while the layer is in use.
    private(set) var amount = Amount()
    private var history = Amount()
    private(set) var transactions = 0
    var undo = UndoLog()
    /// `amount` and `history` before the present transaction.
    private var kept = (amount: Amount(), history: Amount())
    private let publishedSize = Atomic<Int>(0)
    /// The part of `size` that was staged. It is set before any other thread sees the layer.
    var stagedBytes: Int = 0

    init(scratch: ScratchSpace? = nil) {
        lists = StoreTable.allCases.map { _ in RowList(scratch: scratch) }
    }

    /// A sealed layer without its history. The other tables are shared.
    init(withoutHistory sealed: MemoryLayer) {
        lists = StoreTable.allCases.map { $0 == .history ? RowList() : sealed.list(of: $0) }
        amount = sealed.amount
        amount.add(versions: -sealed.history.versions, bytes: -sealed.history.contentBytes)
        transactions = sealed.transactions
        publishSize()
        stagedBytes = min(sealed.stagedBytes, size)
    }

    /// About what it takes in memory, without what has room for more; any thread.
    var size: Int { publishedSize.load(ordering: .relaxed) }

    func publishSize() {
        publishedSize.store(amount.contentBytes + amount.versions * RowNode.overhead, ordering: .relaxed)
    }

    func countTransaction() { transactions += 1 }

    var isEmpty: Bool { amount.versions == 0 }

    @inline(__always)
    func list(of table: StoreTable) -> RowList { lists[Int(table.rawValue)] }

    /// As `RowList.insert`.
    func insert(
        _ value: UnsafeRawBufferPointer?, for key: UnsafeRawBufferPointer, in table: StoreTable,
        by transaction: UInt64, isLikelyLast: Bool = false
    ) -> RowNode? {
        let node = list(of: table).insert(value, for: key, by: transaction, isLikelyLast: isLikelyLast, &undo)
        guard let node else { return nil }
        count(Amount(versions: 1, contentBytes: key.count + (value?.count ?? 0)), in: table)
        return node
    }

    /// Notes versions that were added to a list.
    @inline(__always)
    func count(_ added: Amount, in table: StoreTable) {
        amount.add(versions: added.versions, bytes: added.contentBytes)
        if table == .history { history.add(versions: added.versions, bytes: added.contentBytes) }
    }

    func commit() {
        undo.keep()
        kept = (amount, history)
    }

    /// Unlinks all that was inserted since `commit`. A reader that stands on such a version goes on from it.
    func rollBack() {
        undo.takeBack()
        (amount, history) = kept
        for list in lists { list.forgetPlaces() }
    }
}
