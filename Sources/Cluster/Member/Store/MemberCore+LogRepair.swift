import Automata
import Coordination
import Replica

extension MemberCore {
    /// A WAL repair ends when a proposal made through this member is committed. An idle member therefore proposes a
    /// command that changes nothing and that every release understands.
    mutating func proposeToFinishLogRepair() {
        guard replica.isRepairingLog, canReachLeader, supervision.nextLogRepairProposal <= now else { return }
        supervision.nextLogRepairProposal = now + .seconds(1)
        propose(LedgerCommand.expireLeases([]), .finishLogRepair)
    }
}
