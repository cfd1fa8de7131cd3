import Automata
import Coordination
import Member
import Paxos
import Replica

// Connects the member's `Supervision` with the peer links, the `MemberControl` and the server log.
extension ReplicaThread {
    /// Before each beat, and whenever the links change.
    func updateSupervision() {
        var supervision: Supervision = member.supervision
        let position: LogPosition? = member.glance.leader == nil ? member.logPosition : nil
        let isScanning: Bool = instruments.storage.isScanning
        options.control.state.withLock { (state: inout MemberControl.State) in
            (supervision.settings, supervision.isRecovering) = (state.autopilot, state.isRecovering)
            quotaState.replacement = state.newQuotas.take() ?? quotaState.replacement
            state.areQuotasPending = quotaState.replacement != nil || isScanning
            state.logPosition = position
        }
        supervision.areFilesMissing = instruments.health.areFilesMissing
        supervision.impairedPeers = network.membersWithoutVote(
            in: member.replica.configuration, own: identity.memberID
        )
        .map { ProcessID($0) }.filter { $0 != identity.memberID }
        member.supervision = supervision
    }

    /// After each beat.
    func followSupervision() {
        let supervision: Supervision = member.supervision
        member.supervision.events = []
        if supervision.isRecovering { return restartForRecovery() }
        for event: Supervision.Event in supervision.events { say(event) }
    }

    /// The member has withdrawn already. It runs for another second, in which the admin API sends its response.
    private func restartForRecovery() {
        let due: Instant = recoveryRestart ?? now + .seconds(1)
        recoveryRestart = due
        if due <= now { onExit(.recovery) }
    }

    private func say(_ event: Supervision.Event) {
        switch event {
        case .removesDeadVoter(let voter):
            report(
                .warning,
                "removing the dead voter \(member: voter), because the cluster has its intended size without it"
            )
        case .clearsAlarm(let owner):
            report(
                .info,
                "clearing the NOSPACE alarm of \(member: owner), because the cluster goes on without that member"
            )
        case .prefersLeader(let voter):
            report(.info, "transferring leadership to \(member: voter), which has a higher priority")
        case .participationChanged(.full):
            report(.info, "this member takes full part again")
        case .participationChanged(.aside):
            report(.warning, LogLine("stepping aside: ") + storageFaults + "the other members go on")
        case .participationChanged(.withdrawn):
            report(
                .error,
                LogLine("stepping aside: ") + storageFaults
                    + "this member neither votes nor serves writes until that is corrected")
        }
    }

    private var storageFaults: LogLine {
        let deletion = LogLine(instruments.health.areFilesMissing ? "files are missing; " : "")
        return member.spaceShortages.reduce(deletion) { $0 + $1.text(options) + "; " }
    }
}
