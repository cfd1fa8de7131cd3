import Automata
import Coordination
import Paxos
import Replica

// Decides which commands may be proposed. A member exits at a log entry that it does not understand, so:
//
// 1. Every member understands `CommandVersions.base`.
// 2. A connected member understands what its handshake says.
// 3. Any other member understands what the `VersionRecord` says, unless its last handshake said less.
// 4. The leader adds the connected members to the record. A member stays in it while it is down.
// 5. As soon as one member is seen to run an older release, the whole record is deleted. A rolling downgrade thus leaves
//    no entry behind, although no member of this release remains to see the last one restart.
// 6. While an operator has announced a downgrade, no member understands preconditions. They are so frequent that a member
//    would find some in the log whenever it came back as release 0.5.
extension MemberCore {
    var otherMembers: [ProcessID] {
        (replica.configuration.voters + replica.configuration.learners).filter { $0 != me }
    }

    private var versionRecord: VersionRecord? { VersionRecord(text: applier.settings[.commandVersions]) }

    func isUnderstoodByAll(_ payload: Payload) -> Bool {
        (try? EntryPayload.withWholeCommand(in: payload) { _, version, space in
            // Nearly all commands end here.
            if CommandVersions.base.understands(version: version, of: space) { return true }
            if applier.settings[.downgradeTarget] != nil, EntryPayload.hasPreconditions(payload) {
                return false
            }
            return otherMembers.allSatisfy { isUnderstood(version: version, of: space, by: $0) }
        }) ?? true
    }

    private func isUnderstood(version: UInt8, of space: SpaceID, by member: ProcessID) -> Bool {
        peers.answerFromHandshake(of: member, version: version, space: space)
            ?? (hasNeverStarted(member)
                || versionRecord?.lists(member, version: version, space: space) == true)
    }

    /// No command can stop such a learner. One that is joining gets its name before it starts, and may never start.
    private func hasNeverStarted(_ member: ProcessID) -> Bool {
        guard replica.configuration.isLearner(member),
            let known: ServiceMember = applier.members.first(where: { $0.id == member.rawValue })
        else { return false }
        return known.name.isEmpty || known.awaitsVote && known.clientURLs.isEmpty
    }

    /// Call this with every beat. An older leader does not maintain the record, so its followers delete it.
    mutating func maintainVersionRecord() {
        guard let leader, canReachLeader, !isStopping, !hasLogConflict,
            isLeading ? replica.hasAppliedInherited : peers.runsOlderRelease(leader),
            peers.recordProposal.flatMap({ proposals[$0] }) == nil
        else { return }
        let wanted: String? = peers.record(replacing: versionRecord, of: me, and: otherMembers)?.text
        guard wanted != applier.settings[.commandVersions] else { return }
        peers.recordProposal = proposals.numbers.upperBound
        propose(ClusterSettings.command(setting: .commandVersions, to: wanted), .autopilot)
    }
}
