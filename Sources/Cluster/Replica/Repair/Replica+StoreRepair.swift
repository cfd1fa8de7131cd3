import Paxos

extension Replica {
    /// Whether replaying the WAL rebuilds a damaged store. Ask a replica that was recovered on top of an empty store.
    ///
    /// - Parameter initialMembers: The number of members with which this member's data directory was created.
    package func canRebuildStore(initialMembers: Int) -> Bool {
        let entries: [Entry] = acceptedEntries(after: .zero)
        guard !entries.isEmpty else { return false }
        guard configuration.voters.count <= 1 else { return true }
        // `--force-new-cluster` removes members from the store without a WAL entry, so a replay would bring them back.
        return initialMembers <= 1
            && !entries.contains { if case .configuration = $0 { true } else { false } }
    }
}
