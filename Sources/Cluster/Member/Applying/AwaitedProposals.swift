import Automata
import Paxos

/// The proposals whose responses a client of this member may still be waiting for.
///
/// A process draws a new first proposal number at every start, so no replayed entry is awaited.
public enum AwaitedProposals: Sendable {
    case none
    case numbers(Range<UInt64>, of: ProcessID)
    /// For a checker that needs the complete outcome of every command.
    case all

    func contains(_ id: ProposalID) -> Bool {
        switch self {
        case .none: false
        case .numbers(let numbers, let process): id.process == process && numbers.contains(id.number)
        case .all: true
        }
    }
}
