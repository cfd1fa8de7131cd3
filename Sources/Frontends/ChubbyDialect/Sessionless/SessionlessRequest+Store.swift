import ChubbyProtocol
import Coordination

// A session costs two log entries, and it delays writes if the master fails while it exists. Most reads and
// all checks need only a linearizable view: a write reaches the store after its invalidations.
extension SessionlessRequest {
    /// Nil if only the master can decide, because an ACL applies or the request is to be refused. Throws what
    /// the store throws.
    func result(from reader: CellReader) throws -> Result<CellAnswer, CellRefusal>? {
        guard let (cell, node) = try? CellPath.split(path), try cell == "local" || cell == reader.cellName()
        else { return nil }
        switch operation {
        case .write: return nil
        case .check:
            guard let parsed: LockSequencer = try? LockSequencer(sequencer) else { return nil }
            return try reader.isValid(parsed)
                ? .success(CellAnswer(sequencer: parsed)) : .failure(.staleSequencer)
        case .read:
            guard let stat: CellStat = try reader.stat(of: node) else { return .failure(missingFile) }
            guard !stat.isDirectory, CellReader.isOpenToAll(acl: stat.access.read) else { return nil }
            var answer = CellAnswer(stat: stat)
            answer.contents = try reader.contents(of: node)
            return .success(answer)
        }
    }
}
