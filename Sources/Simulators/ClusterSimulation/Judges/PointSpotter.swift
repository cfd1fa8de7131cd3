import Automata
import Coordination
import Member
import Paxos
import Replica

/// Remembers a replica before a step of its member, and says afterwards which points the step came by.
struct PointSpotter {
    /// Nil when the member was told something that it does not hand on as it is.
    private let input: ReplicaInput?
    private let wasLeader: Bool
    private let hadLeader: Bool
    private let ballot: Ballot
    private let chosen: Slot
    private let epoch: UInt64
    private let hasLeases: Bool

    init(_ replica: borrowing Replica, _ input: ReplicaInput?) {
        self.input = input
        wasLeader = replica.isLeader
        hadLeader = replica.leader != nil
        ballot = replica.ballot
        chosen = replica.chosenUpTo
        epoch = replica.configuration.epoch
        let voters = replica.configuration.voters.count
        hasLeases = replica.settings.leaseReadsClockDriftPPM != nil && voters > 1
    }

    func points(after replica: borrowing Replica, _ outputs: [MemberOutput]) -> [ProtocolPoint] {
        var points: [ProtocolPoint] = []
        for output in outputs {
            if let point = point(of: output, replica), points.last != point { points.append(point) }
        }
        switch input {
        case .checkpointInstalled(let slot, _):
            if slot <= chosen { points.append(.checkpointBelowLog) }
            if slot > chosen, wasLeader { points.append(.checkpointAtLeader) }
        case .timerFired(.election):
            if wasLeader, !replica.isLeader { points.append(.lostQuorum) }
        case .absent: if hadLeader, replica.leader == nil { points.append(.leaderAbsent) }
        case .received(.nack, _):
            if wasLeader, !replica.isLeader { points.append(.nackDeposed) }
        case .received(.prepare(let prepare), _) where hasLeases && prepare.ballot > ballot:
            if replica.ballot == ballot, outputs.isEmpty { points.append(.leaseRefusedPrepare) }
            if replica.ballot > ballot, prepare.successorOf != nil { points.append(.leaseReleased) }
        default: break
        }
        return points
    }

    private func point(of output: MemberOutput, _ replica: borrowing Replica) -> ProtocolPoint? {
        switch output {
        case .send(.replica(let message), _, let after): return point(of: message, after)
        case .persist(let record): return point(of: record, replica)
        case .answer(_, .success(.ready)):
            if !replica.isLeader { return .followerRead }
            if case .readRequested = input, hasLeases { return .leaseRead }
        case .answer(_, .failure(.timedOutLeaderFailure)): return .doubtful
        case .answer(_, .failure(.tooManyRequests)): return .busy
        case .trim(let slot) where slot == replica.chosenUpTo.next: return .trimmedToTheEnd
        default: break
        }
        return nil
    }

    private func point(of record: ReplicaRecord, _ replica: borrowing Replica) -> ProtocolPoint? {
        switch (record, input) {
        case (.floor, .start): return .startedBehindStore
        case (.promised, .start): return .startedAlone
        case (.accepted(let acceptance), .received(.promise, _)):
            guard !wasLeader, replica.isLeader, acceptance.first > replica.chosenUpTo else {
                return .adoptedChosen
            }
            if acceptance.entries.contains(where: \.isConfiguration) { return .recoveredConfiguration }
            return acceptance.entries.count > 1 ? .recoveredEntries : nil
        default: return nil
        }
    }

    private func point(of message: ReplicaMessage, _ after: RecordNumber) -> ProtocolPoint? {
        switch (message, input) {
        case (.prepare, .checkpointInstalled): return .checkpointAtCandidate
        case (.prepare, .received(.promise, _)): return .longPhase1
        case (.prepare, .received(.takeOver, _)): return .tookOver
        case (.promise(let promise), _) where promise.ballot == ballot:
            return after == .none ? .repeatedPromise : .repeatedEarly
        case (.canvassed(let answer), _):
            return !answer.granted && !hadLeader && !hasLeases && answer.ballot > ballot
                ? .canvassRefusedForCandidate : nil
        case (.canvass, .received(.canvass, _)): return .stoodForCutOff
        case (.heartbeat, .timerFired(.secondQuestion)): return .askedEverybody
        case (.checkpointWanted, _): return .candidateWantedCheckpoint
        case (.missing, _): return .missingEntries
        case (.accepted(let accepted), .received(.accept(let accept), _)):
            if accept.epoch < epoch { return .laterConfiguration }
            return accept.first.advanced(by: accept.entries.count - 1) < accepted.upTo ? .copyAccepted : nil
        case (.dismissed, _): return .dismissed
        default: return nil
        }
    }
}

extension MemberHost {
    /// Nil in a run that does not look for points of the protocol.
    func spotter(for input: ReplicaInput?) -> PointSpotter? {
        settings.spotsProtocolPoints ? PointSpotter(member!.replica, input) : nil
    }

    /// Most turns end without a read to ask for, and a look at the replica costs as much as its step.
    func spotter(for input: MemberInput) -> PointSpotter? {
        if case .gathered = input, !hasNewRead { return nil }
        return spotter(for: input.forReplica)
    }

    /// Call it right after the step, while `outputs` holds all that the member wants.
    mutating func spot(with spotter: PointSpotter?) {
        if let spotter { spotted += spotter.points(after: member!.replica, outputs) }
    }
}

extension MemberInput {
    /// The input that the member gives its replica for this one, as far as points depend on it.
    fileprivate var forReplica: ReplicaInput? {
        switch self {
        case .start: .start
        case .received(.replica(let message), let sender): .received(message, from: sender)
        case .timerFired(let timer): .timerFired(timer)
        case .absent(let process): .absent(process)
        // The member asks for the reads of a turn at its end.
        case .gathered: .readRequested(ReadID(0))
        default: nil
        }
    }
}
