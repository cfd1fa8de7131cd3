import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

// A checkpoint lies durable beside the store before the member is told of it. It travels in one message,
// which the sender gives up after 2 s, or in pieces (`MemberHost+Transfers.swift`).
extension MemberHost {
    var storeImage: [UInt8] {
        guard let image: [UInt8] = store.file.checksums.unverified({ verifiedImage }) else {
            preconditionFailure("an intact store cannot be read")
        }
        return image
    }

    /// The store as a checkpoint, or nil if reading it finds damage.
    var verifiedImage: [UInt8]? {
        do { return try store.layers.read { try StoreImage.bytes(of: $0) } } catch {
            precondition((error as? StoreError)?.code == .damaged, "\(error)")
            return nil
        }
    }

    mutating func sendCheckpoint(to process: ProcessID, _ outputs: inout [Output]) {
        guard !keeper.isSuspended, store.file.checksums.damagedTable == nil || verifiedImage != nil else {
            return tell(.checkpointSent(to: process, success: false), &outputs)
        }
        lastNumber &+= 1
        pass(.checkpointSent, &outputs)
        guard settings.transfers == nil else { return beginTransfer(lastNumber, to: process, into: &outputs) }
        sending.removeAll { $0.to == process }
        sending.append((process, lastNumber))
        outputs.append(.setTimer(.checkpoint(process), after: .seconds(2) ... .seconds(2)))
        send(.checkpoint(number: lastNumber, image: storeImage), to: process, &outputs)
    }

    /// One is taken in at a time, and is a store of its own until it takes the place of that in use.
    mutating func onCheckpoint(
        _ number: UInt64, _ image: [UInt8], from: ProcessID, _ outputs: inout [Output]
    ) {
        guard keeper.incoming == nil, let received = try? keeper.newStore(on: files) else {
            return answerSender(from, of: number, isInstalled: false, &outputs)
        }
        do {
            try StoreImage.write(image, to: received.layers)
            try recordCopy(from: from, in: received)
            let slot = try received.layers.read { Slot(try AppliedState.slot(in: $0)) }
            let arrival = SimulatedKeeper.Arrival(
                id: keeper.arrivalID(), store: received, slot: slot, number: number, from: from)
            // What is refused anyway need not be durable.
            guard slot > member!.applier.applied else { return onArrival(arrival, &outputs) }
            keeper.incoming = arrival
            outputs.append(.setTimer(.checkpointWritten, after: .zero...keeper.plan.delay))
        } catch { preconditionFailure("\(settings.replica.process) cannot read a checkpoint: \(error)") }
    }

    mutating func onCheckpointWritten(_ outputs: inout [Output]) {
        guard let arrival = keeper.incoming else { return }
        keeper.incoming = nil
        do {
            try arrival.store.layers.synchronizeCompleteCopy()
            onArrival(arrival, &outputs)
        } catch { end(arrival, false, &outputs) }
    }

    private mutating func onArrival(_ arrival: SimulatedKeeper.Arrival, _ outputs: inout [Output]) {
        keeper.arrivals.append(arrival)
        if away != nil || keeper.copy != nil { pass(.checkpointMetCopy, &outputs) }
        tell(.checkpointArrived(arrival.id, upTo: arrival.slot), &outputs)
    }

    private mutating func takeArrival(_ id: CheckpointID) -> SimulatedKeeper.Arrival {
        guard let place = keeper.arrivals.firstIndex(where: { $0.id == id }) else {
            preconditionFailure("no checkpoint has arrived as \(id)")
        }
        return keeper.arrivals.remove(at: place)
    }

    private func end(_ arrival: SimulatedKeeper.Arrival, _ isInstalled: Bool, _ outputs: inout [Output]) {
        if !isInstalled { arrival.store.discard() }
        answerSender(arrival.from, of: arrival.number, isInstalled: isInstalled, &outputs)
    }

    private func answerSender(
        _ sender: ProcessID, of number: UInt64, isInstalled: Bool, _ outputs: inout [Output]
    ) {
        guard settings.transfers == nil else {
            return say(isInstalled ? .installed : .ended, of: number, to: sender, into: &outputs)
        }
        send(.checkpointEnded(number: number, isInstalled: isInstalled), to: sender, &outputs)
    }

    mutating func refuseCheckpoint(_ id: CheckpointID, _ outputs: inout [Output]) {
        pass(.checkpointRefused, &outputs)
        end(takeArrival(id), false, &outputs)
    }

    mutating func installCheckpoint(_ id: CheckpointID, _ outputs: inout [Output]) {
        let arrival = takeArrival(id)
        do { try arrival.store.moveIntoPlace() } catch {
            end(arrival, false, &outputs)
            return tell(.checkpointNotInstalled, &outputs)
        }
        do {
            let applied = try arrival.store.layers.read { try AppliedState(from: $0) }
            let configuration =
                try applied.configuration.isEmpty
                ? firstConfiguration : ConfigurationCodec.decode(applied.configuration)
            use(arrival.store)
            unhashedCopySource = arrival.from
            outputs.append(.report(.installed(upTo: arrival.slot, digest)))
            pass(.checkpointInstalled, &outputs)
            outputs.append(.report(.counted(.checkpoints)))
            let spotter = spotter(for: .checkpointInstalled(upTo: arrival.slot, configuration))
            try store.layers.read {
                try member!.install(configuration, from: $0, at: now, into: &self.outputs)
            }
            spot(with: spotter)
            carryOutAll(&outputs)
        } catch { preconditionFailure("\(error)") }
        end(arrival, true, &outputs)
    }
}
