import Automata
import Coordination

/// What every member must show alike at one slot: what members compare themselves, and what only follows from that.
struct MemberDigest: Hashable {
    let shared: StoreDigest
    /// The tree, whatever becomes of its sessions.
    let tree: StableHash

    init(of reader: any OrderedReader) throws {
        shared = try StoreDigest(of: reader)
        tree = try Self.hashTree(in: reader)
    }

    static func hashTree(in reader: any OrderedReader) throws -> StableHash {
        var hash = StableHash()
        for table in TreeTable.ofNodes { try hash.combine(table, in: reader) }
        return hash
    }
}
