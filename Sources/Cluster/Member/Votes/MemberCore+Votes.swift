import Automata
import Coordination
import Paxos
import Replica

// Carries out what `VoteMemory` decides.
extension MemberCore {
    private static let reminderInterval: TimeSpan = .seconds(10)

    /// The members may hold different acknowledged writes. This member serves nobody and leaves its store as it is.
    var hasLogConflict: Bool { voteMemory.record.conflict != nil }

    /// The raised alarms. That of a conflict is not in the ledger, because a log that has forked cannot agree on one.
    var alarms: [Alarm] {
        guard hasLogConflict else { return applier.ledger.alarms }
        let alarm = Alarm(member: 0, kind: .corrupt)
        return [alarm] + applier.ledger.alarms.filter { $0 != alarm }
    }

    mutating func mayExchange(_ message: ReplicaMessage, with process: ProcessID) -> Bool {
        guard participation != .withdrawn else { return false }
        switch message {
        // These hold no vote and are sent only once, so a client's request would be lost in the check of a new connection.
        case .forward, .forwardRefused: return voteMemory.takesPart
        default: return voteMemory.admits(process)
        }
    }

    mutating func onVoteReport(_ report: VoteReport, from sender: ProcessID, _ outputs: inout [MemberOutput])
    {
        let (finding, needsReply) = voteMemory.receive(report, from: sender, replica)
        voteMemory.advance(replica, at: now)
        if needsReply { sendVoteReport(to: sender, &outputs) }
        switch finding {
        case .wentBack?: outputs.append(.fail(.wentBack(witness: sender)))
        case .conflict?:
            nextVoteReminder = now
            lookAround()
            reportVotes(&outputs)
        case nil: break
        }
    }

    /// At the start, at every beat, and when a connection is made.
    mutating func reportVotes(_ outputs: inout [MemberOutput]) {
        voteMemory.advance(replica, at: now)
        let receivers: [ProcessID] = voteMemory.receiversDue(replica, at: now)
        for receiver: ProcessID in receivers { sendVoteReport(to: receiver, &outputs) }
        remindOperator(&outputs)
    }

    private mutating func sendVoteReport(to receiver: ProcessID, _ outputs: inout [MemberOutput]) {
        let report: VoteReport = voteMemory.report(to: receiver, at: now)
        outputs.append(.send(.votes(report), to: receiver, after: .none))
    }

    private mutating func remindOperator(_ outputs: inout [MemberOutput]) {
        guard nextVoteReminder <= now else { return }
        if let conflict: LogConflict = voteMemory.record.conflict {
            outputs.append(.report(.logConflict(conflict)))
        } else {
            let awaited: [ProcessID] = voteMemory.awaited(by: replica)
            guard voteMemory.isUnconfirmedCopy, !awaited.isEmpty else { return }
            outputs.append(.report(.copyAwaits(awaited)))
        }
        nextVoteReminder = now + Self.reminderInterval
    }
}
