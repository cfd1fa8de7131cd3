import Coordination
import Synchronization

/// Whether there is room for what is written: on the disk, in the addresses that the data file may have, and what the
/// store takes of it.
///
/// What is in memory is to find room when it is written out, so the disk is asked for it beforehand, by what that may
/// take at most: a page for each row, but no more pages than there are, and what the rows hold in pages that are half full.
final class RoomKeeper: Sendable {
    private let file: any DataFile
    private let lackMark = Atomic<Bool>(false)
    private let lackFound = Mutex<StoreError?>(nil)
    /// What was set aside for what is in memory.
    private let promised = Atomic<Int>(0)

    private static let pageBytes = 4096
    /// The disk is not asked for less than this at once.
    private static let step = 256 << 10

    init(_ file: any DataFile) { self.file = file }

    /// Why what is in memory could not be written out for want of room when that was tried last; nil when it could.
    var lack: StoreError? {
        lackMark.load(ordering: .relaxed) ? lackFound.withLock { $0 } : nil
    }

    /// Sets room aside for the layers. Throws `.full` where the file may not have so many addresses.
    func admit(_ layers: [MemoryLayer], grows: Bool) throws {
        let used = file.usedBytes
        var wanted = 0
        for layer in layers {
            wanted += 2 * layer.amount.contentBytes + min(layer.amount.versions * Self.pageBytes, used)
        }
        if let limit = file.byteLimit, grows, used + wanted > limit {
            throw StoreError(.full, "writing: the store has reached the size limit of its memory map")
        }
        guard file.isSpaceLow || wanted >= promised.load(ordering: .relaxed) + Self.step else { return }
        if file.setRoomAside(for: wanted) { promised.store(wanted, ordering: .relaxed) }
    }

    /// Notes whether a piece finds room. There is a lack until everything has; `body` says whether something was left.
    func whileWritingOut(_ body: () throws -> Bool) throws -> Bool {
        do {
            guard try !body() else { return true }
        } catch let error as StoreError where error.code == .full {
            lackFound.withLock { $0 = error }
            lackMark.store(true, ordering: .relaxed)
            throw error
        }
        lackMark.store(false, ordering: .relaxed)
        return false
    }

    /// The file has taken some of the room that was set aside, so the next write asks again.
    func noteWrittenOut() { promised.store(0, ordering: .relaxed) }
}
