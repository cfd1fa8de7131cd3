import Automata
import Paxos

/// Leaving for good, and telling those who have left.
extension Replica {
    /// A process that was a member and is none any more leaves once the configuration without it has chosen
    /// something: until then the others may need it to learn of that configuration.
    mutating func retireIfRemoved(_ outputs: inout [ReplicaOutput]) {
        // Who knew the first configuration from a checkpoint alone knows none after a restart, until it is formed.
        guard configuration.epoch > 0 else { return }
        if configuration.isMember(me) { wasMember = true }
        guard wasMember, !isRetired, !configuration.isMember(me), !isLeader,
            chosenUpTo > configurationSlot
        else { return }
        retire(&outputs)
    }

    mutating func retire(_ outputs: inout [ReplicaOutput]) {
        isRetired = true
        abandonCandidacy()
        loseLeader(&outputs)
        finishSuccession(.timedOut, &outputs)
        outputs.append(.cancelTimer(.election))
        outputs.append(.cancelTimer(.resend))
        isResendArmed = false
        outputs.append(.retire)
    }

    /// Tells a process that stands in a configuration of the past, and is no voter in the present one, to
    /// let be; one that is gone altogether is told so once that cannot hurt any more.
    ///
    /// A leader that removes itself prepares in the new configuration, whose epoch it names, and is heard.
    mutating func dismiss(
        _ candidate: ProcessID, standingIn epoch: UInt64, _ outputs: inout [ReplicaOutput]
    ) -> Bool {
        guard epoch < configuration.epoch, !configuration.isVoter(candidate) else { return false }
        if !configuration.isMember(candidate), chosenUpTo > configurationSlot {
            send(.dismissed(epoch: configuration.epoch), to: candidate, &outputs)
        }
        return true
    }

    mutating func onDismissed(epoch: UInt64, from other: ProcessID, _ outputs: inout [ReplicaOutput]) {
        guard epoch > configuration.epoch, wasMember, configuration.isMember(other) else { return }
        if isLeader { stepDown(&outputs) }
        retire(&outputs)
    }
}
