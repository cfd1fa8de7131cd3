import Automata
import Coordination
import Member
import NIOPosix
import Paxos
import Replica

// The store: its durable points and its replacement by a checkpoint; the log's segments.
extension ReplicaThread {
    /// The store is another one now, or was just opened.
    func onStoreRead() {
        watch(.membersChanged)
        publishState()
        do {
            let successions: Successions = try store.read { try Successions(from: $0) }
            board.update { $0.successions = successions }
        } catch { onFailure("cannot read the store: \(error)") }
        refreshQuotas(storeReading)
        if let store = try? store.store { instruments.storage.beginScan(of: store, report) }
        countTallies()
    }

    var storeReading: StoreReading? {
        guard let store = try? store.store else { return nil }
        var reading = StoreReading(
            bytesInUse: store.size.inUse, bytesWrittenSincePoint: store.bytesWrittenSincePoint,
            isSpaceLow: store.isSpaceLow, isBehind: store.isBehind)
        reading.exemptBytes = exemptHistoryBytes(ofStore: reading.bytesInUse)
        if quotaState.quotas.protectsSecuredAPIs {
            let bytes = reading.bytesInUse - reading.exemptBytes
            // Until the store is measured, any part of it could belong to an unsecured API.
            reading.exemptBytes +=
                instruments.storage.measuredUsage.map {
                    quotaState.quotas.exemptBytes(ofStore: bytes, given: $0)
                }
                ?? bytes
        }
        return reading
    }

    /// Counts in the background what there is at this moment; what is applied later is added as it comes.
    func countTallies() {
        let beginning = instruments.tallies.begin()
        guard let view = try? store.store.openView() else { return }
        NIOThreadPool.singleton.submit { [instruments] _ in
            defer { view.close() }
            try? instruments.tallies.count(beginning, in: view)
        }
    }

    // MARK: durable points

    func onStoreFailed(_ error: StoreError) {
        noteLackOfRoom(error)
        tell(.pointFailed(error, isSyncFailed: hasSyncFailed))
    }

    /// After that every write is refused with the error of the sync.
    var hasSyncFailed: Bool { (try? store.store)?.syncFailure != nil }

    // MARK: the log's segments

    func onSegmentFull() {
        segments.cut()
        works.append(.cut(preamble: member.replica.segmentPreamble))
    }

    func trimLog(before slot: Slot) {
        if let segment = segments.removable(before: slot) { works.append(.remove(before: segment)) }
    }

    func onStoreFull(_ error: StoreError) {
        // Whoever writes may hear of it before the thread that has synced tells, or has synced by itself for want of memory.
        guard !hasSyncFailed else { return onStoreFailed(error) }
        noteLackOfRoom(error)
        tell(.storeFull)
    }

    // MARK: checkpoints

    func sendCheckpoint(to receiver: ProcessID) {
        report(.info, "sending a checkpoint at \(member.applier.applied, as: "slot") to \(member: receiver)")
        checkpointExporter.export(to: receiver, by: network.link(to: receiver)?.route)
    }

    func onCheckpointArrived(_ arrival: CheckpointArrival) {
        lastArrival += 1
        arrivals[CheckpointID(lastArrival)] = arrival
        tell(.checkpointArrived(CheckpointID(lastArrival), upTo: arrival.slot))
    }

    func refuseCheckpoint(_ id: CheckpointID, _ refusal: CheckpointRefusal) {
        let reason =
            switch refusal {
            case .isOvertaken: "a newer checkpoint has arrived"
            case .isOld: "all of its entries are already applied"
            case .isStopping: "the process is stopping"
            }
        arrivals.removeValue(forKey: id)?.end(false, reason)
    }

    /// Switches to the store that a checkpoint has brought.
    func installCheckpoint(_ id: CheckpointID) throws {
        guard let arrival = arrivals.removeValue(forKey: id) else {
            preconditionFailure("no checkpoint has arrived as \(id)")
        }
        let configuration = try ConfigurationCodec.decode(arrival.configuration)
        do {
            guard try arrival.store.durableSlot() == arrival.slot else {
                throw StoreError(.failed, "the checkpoint was not flushed to disk")
            }
            try arrival.moveIntoPlace()
        } catch let error as UndecidedStore {
            throw error
        } catch {
            arrival.end(false, "cannot switch to the received store: \(error)")
            return tell(.checkpointNotInstalled)
        }
        store.replace(by: arrival.store)
        instruments.checkpointsInstalled.add(1)
        report(.info, "installed a checkpoint at \(arrival.slot, as: "slot")")
        try tellInstalled(configuration)
        precondition(member.applier.applied == arrival.slot, "the checkpoint's slot is not its store's")
        onStoreRead()
        feed.storeReplaced(revision: member.applier.ledger.revision)
        arrival.end(true, "")
    }
}
