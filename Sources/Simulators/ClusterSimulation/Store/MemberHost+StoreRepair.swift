import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

/// The progress of a member that found its store damaged at its start.
struct SimulatedStoreRepair {
    /// What is wrong with the store, until the run has been told.
    var cause: String?
    var isRebuiltFromLog: Bool = false
    /// Counts the requests for a checkpoint. It is nil unless the member waits for one.
    var nextPeer: Int?
}

// The steps of the server's `StoreRepair`. Whether a store may replace the damaged one is decided by the same code:
// `ReplicaDurableState.absorb` and `Replica.canRebuildStore`.
extension MemberHost {
    private static let requestPause: TimeSpan = .milliseconds(150)

    mutating func recoverOrRepairStore() throws {
        do {
            let found: SimulatedStore? = try SimulatedStore.found(on: files, settings.keeper)
            guard isOutvoted else { return try recover(on: found ?? store) }
            storeRepair.cause = "it was outvoted"
        } catch let error as StoreError where error.code == .damaged && identity.isFormed {
            storeRepair.cause = error.message
        } catch let error as ReplicaRecoveryError where identity.isFormed {
            storeRepair.cause = error.message
        }
        // A replay would raise the alarm against the rebuilt store.
        let mayRebuild: Bool = !isOutvoted
        let initialMembers: Int = settings.first.voters.count
        storeRepair.isRebuiltFromLog = try replaceStore(by: try keeper.newStore(on: files)) {
            mayRebuild && $0.canRebuildStore(initialMembers: initialMembers)
        }
        if !storeRepair.isRebuiltFromLog { storeRepair.nextPeer = random.index(settings.processes.count) }
    }

    /// The damaged store is deleted only after the WAL has been recovered on top of the candidate.
    private mutating func replaceStore(by candidate: SimulatedStore, if isSuitable: (Replica) -> Bool) throws
        -> Bool
    {
        do {
            try recover(on: candidate)
            if isSuitable(member!.replica) {
                try candidate.moveIntoPlace()
                return true
            }
        } catch is ReplicaRecoveryError {}
        (member, log) = (nil, nil)
        candidate.discard()
        return false
    }

    mutating func reportStoreDamage(_ outputs: inout [Output]) {
        guard let cause: String = storeRepair.cause.take() else { return }
        outputs.append(.report(.foundStoreDamaged(cause)))
        if storeRepair.isRebuiltFromLog { pass(.lostStoreMadeAnew, &outputs) }
        if files.isStopped { pass(.storeRepairInterrupted, &outputs) }
    }

    // MARK: A checkpoint from a peer

    /// The member serves no clients and does not vote meanwhile.
    mutating func whileFetchingStore(_ input: Input, at time: Instant, _ outputs: inout [Output]) {
        switch input {
        case .start:
            outputs.append(.report(.awaitsStore))
            askNextPeer(&outputs)
        case .timerFired(.storeRepair): askNextPeer(&outputs)
        case .received(.store(let image), let from): onStore(image, from: from, at: time, &outputs)
        case .received(.ofFormation(let nonce, .store(let image)), let from)
        where nonce == identity.formation?.nonce:
            onStore(image, from: from, at: time, &outputs)
        default: break
        }
    }

    private mutating func askNextPeer(_ outputs: inout [Output]) {
        let peers: [ProcessID] = settings.processes.filter { $0 != settings.replica.process }
        send(.storeRequest, to: peers[storeRepair.nextPeer! % peers.count], &outputs)
        storeRepair.nextPeer! += 1
        outputs.append(.setTimer(.storeRepair, after: Self.requestPause...Self.requestPause))
    }

    mutating func onStoreRequest(from process: ProcessID, _ outputs: inout [Output]) {
        guard !keeper.isSuspended, let image: [UInt8] = verifiedImage else { return }
        send(.store(image), to: process, &outputs)
    }

    private mutating func onStore(
        _ image: [UInt8], from: ProcessID, at time: Instant, _ outputs: inout [Output]
    ) {
        starting { host in
            let candidate: SimulatedStore = try host.keeper.newStore(on: host.files)
            try StoreImage.write(image, to: candidate.layers)
            try host.recordCopy(from: from, in: candidate)
            try candidate.layers.synchronizeCompleteCopy()
            let process: ProcessID = host.settings.replica.process
            let needed: Slot = host.settings.origins?.outvoted[process] ?? .zero
            guard try host.replaceStore(by: candidate, if: { $0.appliedUpTo >= needed }) else { return }
            host.storeRepair.nextPeer = nil
            host.settings.origins?.outvoted[process] = nil
        }
        guard !files.isStopped else {
            (member, storeRepair.nextPeer) = (nil, nil)
            return pass(.storeRepairInterrupted, &outputs)
        }
        guard storeRepair.nextPeer == nil else { return pass(.checkpointOlderThanLog, &outputs) }
        files.runOn()
        if member != nil { pass(.storeRepairedFromPeer, &outputs) }
        step(.start, at: time, into: &outputs)
    }

    // MARK: A running member

    /// A member that has found damage in its store restarts to repair it.
    mutating func endStep(with file: SimulatedDataFile, _ outputs: inout [Output]) {
        file.checksums.verifiesReads = false
        if file.hasOverwrittenPoint {
            let detail: String = "its store released the last flush before the next one was durable"
            outputs.append(.report(.violated(Violation(.durability, detail))))
        }
        guard let finding: MemberPoint = file.checksums.finding, !hasFailed else { return }
        pass(finding, &outputs)
        hasFailed = true
        outputs += [.end, .useFiles]
    }
}
