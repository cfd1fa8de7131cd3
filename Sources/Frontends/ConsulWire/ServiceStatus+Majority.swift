import Coordination

extension ServiceStatus {
    /// Whether this member is connected to a majority of the voters, counting itself.
    package var reachesMajority: Bool {
        let voters: [ServiceMember] = members.filter { !$0.isLearner }
        return 2 * voters.count { $0.id == memberID || reachedMembers.contains($0.id) } > voters.count
    }
}
