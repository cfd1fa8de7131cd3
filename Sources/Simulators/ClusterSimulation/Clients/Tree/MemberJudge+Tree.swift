import Automata
import Coordination
import Member
import Paxos
import Replica

// What is applied, as the judge of the tree's sessions wants it, and how long a session lives at least.
extension MemberJudge {
    /// The slot was the last one that is applied.
    mutating func judgeTree(_ entry: Entry, _ batch: AppliedBatch, at now: Instant) throws(Violation) {
        let (store, slot) = (stores[stores.count - 1], last)
        var expired: [SessionID] = []
        for change in batch.consequences.leases {
            switch change {
            case .granted(let lease, let span) where lease.space == .tree:
                keep(lease, span, since: now, jumped)
            case .expired(let lease) where lease.space == .tree: expired.append(SessionID(of: lease))
            case .granted, .revoked, .expired: break
            }
        }
        let command = Self.treeCommand(in: entry)
        guard command != nil || !expired.isEmpty else { return }
        let application: TreeJudge.Application
        do {
            let hashes: [StableHash] = try stores.suffix(2).map { try $0.read(MemberDigest.hashTree) }
            application = TreeJudge.Application(
                slot: slot, command: command, outcome: batch.results.first?.outcome as? TreeOutcome,
                changes: try batch.consequences.changes.filter { $0.space == .tree }.map {
                    try TreeChange($0)
                },
                expired: expired,
                isChanged: hashes[0] != hashes[1],
                node: { path in try? store.read { try TreeReader($0).node(at: path, withData: false) } })
        } catch { throw Violation(.state, "\(slot) has told of a change that cannot be read: \(error)") }
        try tree.onApplied(application, at: now)
        let other: [UInt8]?
        do { other = try store.read { try TreeMirrorCheck.difference(in: $0) } } catch {
            throw Violation(.state, "the tree's keys cannot be read in \(slot): \(error)")
        }
        if let other {
            throw Violation(.state, "\(String(decoding: other, as: UTF8.self)) is no node's key in \(slot)")
        }
    }

    private static func treeCommand(in entry: Entry) -> TreeCommand? {
        guard case .payload(_, let payload) = entry else { return nil }
        return try? EntryPayload.withCommand(in: payload) { bytes, version, space in
            space == .tree ? try TreeCommand(decoding: bytes, version: version) : nil
        }
    }

    /// Whoever leads hears that their clients were heard, in a moment at the latest. That counts for a session whose end
    /// nobody can have asked for by then.
    mutating func onRenewed(_ leases: [LeaseID], at now: Instant) {
        for lease in leases {
            guard let earliest = notBefore[lease], let session = tree.sessions[SessionID(of: lease)],
                now + jumped + .milliseconds(200) < earliest.time + earliest.jumped
            else { continue }
            keep(lease, session.span, since: now, jumped)
        }
    }
}
