import Automata
import Paxos

/// The leader's heartbeats: they keep followers from standing, tell how far everything is chosen, and let a quorum
/// confirm that the ballot stands.
extension Replica {
    mutating func onHeartbeatTimer(_ outputs: inout [ReplicaOutput]) {
        guard isLeader else { return }
        pulse(&outputs)
        for index in leadership!.peers.indices {
            leadership!.peers[index].noteStall(
                confirmed: leadership!.reached(by: leadership!.peers[index].process))
            replicate(index, fresh: nil, &outputs)
        }
        leadership!.peers.removeAll { $0.pulsesUntilGone == 0 }
        // An idle store is not flushed again, so no other trim would release what was retained.
        if leadership!.retained != nil { trim(&outputs) }
        countDownTransfer(&outputs)
    }

    /// The leader's pulse: keeps followers from standing, and carries the chosen watermark.
    mutating func pulse(_ outputs: inout [ReplicaOutput]) {
        outputs.append(
            .setTimer(.heartbeat, after: settings.heartbeatInterval...settings.heartbeatInterval))
        leadership!.prompt.forget()
        beginRound(isPulse: true, &outputs)
        for index in leadership!.peers.indices { leadership!.peers[index].told = chosenUpTo }
    }

    /// Asks the voters who are prompt, and for the leader's pulse everybody, to confirm that the ballot stands.
    mutating func beginRound(isPulse: Bool, _ outputs: inout [ReplicaOutput]) {
        leadership!.rounds.begin(at: now)
        following.noteHeard(leadership!.ballot, at: now)
        let heartbeat = ReplicaMessage.Heartbeat(
            ballot: leadership!.ballot, round: leadership!.rounds.current, chosenUpTo: chosenUpTo,
            isPulse: isPulse)
        let prompt = leadership!.prompt.members ?? configuration.voters
        for peer in leadership!.peers where isPulse || prompt.contains(peer.process) {
            send(.heartbeat(heartbeat), to: peer.process, &outputs)
        }
        leadership!.prompt.noteAsked(heartbeat.round, at: now)
        leadership!.confirmRounds(in: configuration, at: now)
        awaitPromptQuorum(&outputs)
    }

    /// Sets the timer, unless it is set: to set it anew for each round would cost more than to let it fire for nothing.
    private mutating func awaitPromptQuorum(_ outputs: inout [ReplicaOutput]) {
        guard let late = leadership!.prompt.lateFrom, leadership!.secondQuestionDue == nil else { return }
        setSecondQuestionTimer(to: late, &outputs)
    }

    mutating func setSecondQuestionTimer(to due: Instant, _ outputs: inout [ReplicaOutput]) {
        leadership!.secondQuestionDue = due
        outputs.append(.setTimer(.secondQuestion, after: due.since(now)...due.since(now)))
    }

    mutating func onSecondQuestionTimer(_ outputs: inout [ReplicaOutput]) {
        guard isLeader else { return }
        leadership!.secondQuestionDue = nil
        if let late = leadership!.prompt.lateFrom, late <= now {
            leadership!.prompt.forget()
            beginRound(isPulse: false, &outputs)
        } else {
            awaitPromptQuorum(&outputs)
        }
    }

    mutating func onHeartbeatAnswer(
        _ answer: ReplicaMessage.HeartbeatAnswer, from process: ProcessID, _ outputs: inout [ReplicaOutput]
    ) {
        guard leadership?.ballot == answer.ballot, let index = leadership!.peer(process) else { return }
        let isFirst = leadership!.peers[index].accepted == nil
        // The time before a process was reachable says nothing about its link, and it may be promoted at once.
        if isFirst { leadership!.peers[index].pace.resetBackoff() }
        var answer: ReplicaMessage.HeartbeatAnswer = answer
        answer.standing = verified(answer.standing, from: process)
        note(answer.standing, knowing: answer.chosenUpTo, at: index)
        leadership!.noteAnswer(answer, at: index)
        leadership!.confirmRounds(in: configuration, at: now)
        choose(&outputs)

        let floor = acceptor.accepted.floor
        if answer.acceptedUpTo < floor {
            if answer.round > leadership!.peers[index].checkpointRound {
                sendCheckpoint(to: process, &outputs)
            }
        } else if isFirst || leadership!.peers[index].next <= floor {
            leadership!.peers[index].rewind(to: min(answer.acceptedUpTo, acceptedUpTo).next)
            replicate(index, fresh: nil, &outputs)
        }
        if leadership!.peers[index].pulsesUntilGone != nil, answer.chosenUpTo > configurationSlot {
            leadership!.peers.remove(at: index)
        }
    }
}
