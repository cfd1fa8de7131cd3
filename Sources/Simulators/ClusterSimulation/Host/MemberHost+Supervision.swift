import Automata
import Member
import Replica
import Simulation

/// The members that are short of disk space or have lost their vote. Servers learn this from their peer connections.
final class ImpairedMembers {
    var processes: Set<ProcessID> = []
}

// The host's part in `Supervision`.
extension MemberHost {
    /// Before each beat.
    mutating func updateSupervision() {
        let impaired: ImpairedMembers = settings.impaired
        impaired.processes.remove(settings.replica.process)
        member!.supervision.impairedPeers = impaired.processes.sorted()
        let isShort: Bool = member!.spaceShortages.contains { $0 == .storeDisk || $0 == .logDisk }
        if isShort || member!.replica.hasLostItsVote { impaired.processes.insert(settings.replica.process) }
    }

    /// After each beat.
    mutating func followSupervision(_ outputs: inout [Output]) {
        if member!.supervision.events.contains(.participationChanged(.withdrawn)) {
            pass(.withdrew, &outputs)
        }
        member!.supervision.events = []
    }
}
