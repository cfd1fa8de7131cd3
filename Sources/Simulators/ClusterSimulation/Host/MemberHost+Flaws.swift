import Automata
import Coordination
import Member
import Paxos
import Replica

// The deliberate errors that take more than a line. Each function does nothing in a run without its flaw.
extension MemberHost {
    static func spoil(_ records: inout [ReplicaRecord], by flaw: MemberFlaw?) {
        switch flaw {
        case .forgetsPromises: records.removeAll { if case .promised = $0 { true } else { false } }
        case .losesTail: records.removeLast(min(records.count, 5))
        default: break
        }
    }

    mutating func receive(_ message: ReplicaMessage, from sender: ProcessID, _ outputs: inout [Output]) {
        var message = message
        if settings.flaw == .hidesAccepted { message.hideAccepted() }
        tell(.received(.replica(message), from: sender), &outputs)
        guard settings.flaw == .countsOneForAll, message.isAnswerOfAcceptor else { return }
        for voter in member!.replica.configuration.voters
        where voter != sender && voter != settings.replica.process {
            tell(.received(.replica(message), from: voter), &outputs)
        }
    }

    var answersReadsUnasked: Bool {
        settings.flaw == .readsWithoutRound
            || settings.flaw == .readsWithoutQuorum && member!.replica.isLeader
    }

    /// True when the command was proposed again, so that its client gets no answer yet.
    mutating func retries(
        _ client: ClientToken, after result: Result<ServiceAnswer, ServiceError>, _ outputs: inout [Output]
    ) -> Bool {
        guard let place = retriable.firstIndex(where: { $0.client == client }) else { return false }
        let request = retriable.remove(at: place).request
        guard case .failure(let error) = result, error.leavesOutcomeUnknown else { return false }
        tell(.requested(request, by: client), &outputs)
        return true
    }

    /// The member's applier, with the first and the last of its waiting entries swapped.
    func disorderedApplier() -> Applier? {
        guard settings.flaw == .appliesOutOfOrder, member!.applier.queuedEntries > 1 else { return nil }
        var applier = member!.applier
        let last = applier.applied.advanced(by: applier.queuedEntries)
        var entries = member!.replica.chosenEntries(after: applier.applied, through: last, bytesLimit: .max)
        entries.swapAt(0, entries.count - 1)
        applier.dropQueue()
        applier.enqueue(first: applier.applied.next, entries)
        return applier
    }
}

extension ReplicaMessage {
    /// Whether this is an acceptor's yes.
    fileprivate var isAnswerOfAcceptor: Bool {
        switch self {
        case .canvassed, .promise, .accepted, .heartbeatAnswer: true
        default: false
        }
    }

    fileprivate mutating func hideAccepted() {
        guard case .promise(var promise) = self else { return }
        promise.chunk = AcceptedChunk(first: promise.chunk.first, entries: [], runs: [])
        promise.last = Slot(promise.chunk.first.rawValue - 1)
        self = .promise(promise)
    }
}
