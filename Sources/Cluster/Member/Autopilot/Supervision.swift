import Automata
import Coordination
import Paxos

/// The state with which a member handles routine failures without an operator. The host renews the first four
/// properties before each beat, and takes the events afterward.
package struct Supervision: Sendable {
    package enum Event: Hashable, Sendable {
        case removesDeadVoter(ProcessID)
        case clearsAlarm(of: ProcessID)
        case prefersLeader(ProcessID)
        case participationChanged(Participation)
    }

    package var settings = AutopilotSettings()
    /// The connected peers that have lost their data or are short of disk space.
    package var impairedPeers: [ProcessID] = []
    package var areFilesMissing: Bool = false
    /// The member is about to restart for a recovery, and must not return to its former cluster meanwhile.
    package var isRecovering: Bool = false
    package var events: [Event] = []

    /// Nil unless this member leads.
    var autopilot: Autopilot?
    var nextProposal: Instant = .zero
    var nextDiskProbe: Instant = .zero
    var nextPreference: Instant = .zero
    var preferencePause: TimeSpan = .zero
    var nextLogRepairProposal: Instant = .zero
    /// When this member last proposed its own addresses.
    var lastPublished: Instant = .zero
    /// A member gets its vote once it has this slot.
    var chosenAtLastBeat: Slot?
    var asideSince: Instant?
    /// What this member's clients have written since it stepped aside.
    var bytesWhileAside: Int = 0
    /// Until then, a NOSPACE alarm of this member counts as one that it raised for its disk.
    var diskAlarmUntil: Instant?
}

/// How far a member takes part in its cluster.
package enum Participation: Hashable, Sendable {
    case full
    /// It replicates and serves clients, but does not lead, and the others do not count on it.
    case aside
    /// It exchanges no messages of the replication protocol. To Paxos that is a network partition, so it is always safe.
    case withdrawn
}
