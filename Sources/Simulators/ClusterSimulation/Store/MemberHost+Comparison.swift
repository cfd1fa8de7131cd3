import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

// The host's part in hash comparisons, and the faults of a run with a `DivergencePlan`.
extension MemberHost {
    private static let lostSourcePPM: UInt64 = 200_000

    var isOutvoted: Bool { settings.origins?.outvoted[settings.replica.process] != nil }

    var hasOwnDivergenceAlarm: Bool {
        member!.applier.ledger.alarms.contains(
            Alarm(member: settings.replica.process.rawValue, kind: .divergent))
    }

    /// Call this when `received` holds a complete checkpoint from `sender`.
    func recordCopy(from sender: ProcessID, in received: SimulatedStore) throws {
        try received.layers.write { (transaction: any OrderedTransaction) throws -> Void in
            try StoreLineage.recordCopy(from: sender.rawValue, in: transaction)
            try settings.origins?.recordCopy(from: sender, in: transaction)
        }
    }

    mutating func takeDigest(at slot: Slot, _ outputs: inout [Output]) {
        guard !keeper.isSuspended else { return }
        pass(.storesCompared, &outputs)
        outputs.append(.report(.compared(.hashed(slot, source: unhashedCopySource.take()))))
        var taken: StoreDigest = digest
        if let origins: StoreOrigins = settings.origins {
            let isWrong: Bool = origins.wrong.contains(settings.replica.process)
            if isWrong { taken = StoreDigest(value: taken.value ^ settings.replica.process.rawValue) }
            let sample: LineageChecker.Sample = .init(slot: slot, digest: taken.value, copy: copyID)
            outputs.append(.report(.sampled(sample, isWrong: isWrong)))
        }
        tell(.digestTaken(taken, at: slot), &outputs)
    }

    private var copyID: StoreOrigins.CopyID? {
        do {
            return try store.file.checksums.unverified { try store.layers.read(StoreOrigins.copyID) }
        } catch {
            preconditionFailure("\(error)")
        }
    }

    /// Whether the member regards its store as a copy. Only runs with `StoreOrigins` pay for the question.
    var isUnconfirmedCopy: Bool { settings.origins != nil && !member!.applier.lineage.isIndependent }

    /// Call this after a batch that has raised the alarm against this member, before its outputs are carried out.
    func expectStopAsOutvoted(_ outputs: inout [Output]) {
        let stops: Bool = self.outputs.contains { if case .fail(.divergent) = $0 { true } else { false } }
        guard !stops, !member!.isStopping else { return }
        outputs.append(.report(.violated(Violation(.state, "it goes on serving with an outvoted store"))))
    }

    /// Like the server, the member exits and replaces its store at the next start.
    mutating func endAsOutvoted(_ outputs: inout [Output]) {
        settings.origins?.outvoted[settings.replica.process] = member!.applier.applied
        hasFailed = true
        outputs += [.report(.differs), .end, .useFiles]
    }

    /// Drops some of the commands that precede a digest in a report, as if they had been in a message that was lost.
    mutating func losingSources(of message: ReplicaMessage) -> ReplicaMessage {
        guard settings.origins != nil, case .forward(var forward) = message,
            case .proposals(var proposals) = forward.request,
            let index: Int = proposals.indices.dropLast().first(where: {
                Self.isReport(proposals[$0].payload) && Self.isReport(proposals[$0 + 1].payload)
            }), random.chance(Self.lostSourcePPM)
        else { return message }
        proposals.remove(at: index)
        forward.request = .proposals(proposals)
        return .forward(forward)
    }

    private static func isReport(_ payload: Payload) -> Bool {
        let command: ComparisonCommand? = try? EntryPayload.withCommand(in: payload) {
            bytes, version, space in
            guard space == ComparisonCommand.space, version == ComparisonCommand.currentVersion else {
                return nil
            }
            return try ComparisonCommand(decoding: bytes, version: version)
        }
        if case .found? = command { return true }
        return false
    }
}
