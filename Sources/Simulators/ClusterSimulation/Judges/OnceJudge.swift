import Automata
import Coordination
import Paxos

/// Tells one put or filler of a client from all other commands: its first bytes hold the client's token.
struct CommandMark: Hashable {
    private let head: [UInt8]

    init(_ payload: Payload) { head = payload.withUnsafeBytes { Array($0.prefix(40)) } }
}

/// Judges that the log holds a proposal at most once, and never one that its client was told is refused.
struct OnceJudge {
    private var proposals: Set<ProposalID> = []
    /// Marked commands that clients have asked for, and the slots of those that are chosen.
    private var asked: Set<CommandMark> = []
    private var chosen: [CommandMark: Slot] = [:]
    private var refused: Set<CommandMark> = []
    /// Each spare process is named in one change only, so it may not join once that change is refused.
    private var refusedSpares: [ProcessID] = []
    private var configuration: Configuration

    init(_ first: Configuration) { configuration = first }

    func slot(of mark: CommandMark) -> Slot? { chosen[mark] }

    mutating func onAsked(_ mark: CommandMark) { asked.insert(mark) }

    mutating func append(_ entry: Entry, at slot: Slot) throws(Violation) {
        switch entry {
        case .noop: break
        case .payload(let id, let payload):
            try take(id, at: slot)
            let mark = CommandMark(payload)
            guard asked.contains(mark) else { return }
            if let earlier = chosen.updateValue(slot, forKey: mark) {
                throw Violation(.atMostOnce, "the command in \(earlier) is chosen again in \(slot)")
            }
            guard !refused.contains(mark) else {
                throw Violation(.atMostOnce, "\(id) was refused as not proposed, and is chosen in \(slot)")
            }
        case .configuration(let id, let next):
            try take(id, at: slot)
            guard next.epoch == configuration.epoch + 1 else {
                throw Violation(
                    .agreement, "configuration \(next.epoch) follows \(configuration.epoch) in \(slot)")
            }
            configuration = next
            try judgeSpares()
        }
    }

    mutating func onFailed(_ operation: MemberClients.Operation, _ error: ServiceError) throws(Violation) {
        guard error.saysNotProposed else { return }
        if let mark = operation.mark {
            if let slot = chosen[mark] {
                throw Violation(.atMostOnce, "the command in \(slot) was refused: \(error)")
            }
            refused.insert(mark)
        }
        switch operation.kind {
        case .change(.add(let spare, _, _)), .change(.replace(_, let spare, .some)):
            refusedSpares.append(spare)
            try judgeSpares()
        default: break
        }
    }

    private mutating func take(_ id: ProposalID, at slot: Slot) throws(Violation) {
        guard proposals.insert(id).inserted else {
            throw Violation(.atMostOnce, "\(id) is chosen again in \(slot)")
        }
    }

    private func judgeSpares() throws(Violation) {
        guard let spare = refusedSpares.first(where: configuration.isMember) else { return }
        throw Violation(.atMostOnce, "\(spare) is a member by a change that was refused")
    }
}

extension ServiceError {
    fileprivate var saysNotProposed: Bool {
        switch self {
        case .noLeader, .tooManyRequests, .unsuitableChange, .changeInProgress: true
        default: false
        }
    }

    var leavesOutcomeUnknown: Bool {
        switch self {
        case .timedOut, .timedOutLeaderFailure, .timedOutConnectionLost: true
        default: false
        }
    }
}
