import Automata
import Coordination
import Paxos

/// The simulator's own record of which store was copied from which, and which is wrong. A run and its hosts share it.
///
/// Each copy holds its ID in a row that members ignore, so the ID follows the store through restarts and checkpoints.
final class StoreOrigins {
    typealias CopyID = UInt64

    struct Copy {
        let sender: ProcessID
        /// The sender's store, or nil if that was built from the log.
        let parent: CopyID?
    }

    private static let key: [UInt8] = [0xF0]

    private var copies: [Copy] = []
    /// The members whose digests are wrong. Their rows stay intact, so that all other checks still apply to them.
    var wrong: Set<ProcessID> = []
    /// Stands in for the server's file `outvoted`: the slot that a replacement of the member's store must have reached.
    var outvoted: [ProcessID: Slot] = [:]

    subscript(id: CopyID) -> Copy { copies[Int(id)] }

    static func copyID(in reader: any OrderedReader) throws -> CopyID? {
        try reader.value(of: key, in: .meta)?.withUnsafeBytes { $0.littleEndian(UInt64.self, at: 0) }
    }

    /// Call this when the store holds a complete checkpoint from `sender`.
    func recordCopy(from sender: ProcessID, in transaction: any OrderedTransaction) throws {
        var row: [UInt8] = []
        row.appendLittleEndian(CopyID(copies.count))
        copies.append(Copy(sender: sender, parent: try Self.copyID(in: transaction)))
        try transaction.put(row, for: Self.key, in: .meta)
    }
}
