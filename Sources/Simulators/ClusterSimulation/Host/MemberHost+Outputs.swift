import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

// What the member wants, which its host does in order.
extension MemberHost {
    mutating func tell(_ input: MemberInput, _ outputs: inout [Output]) {
        stepMember(input)
        carryOutAll(&outputs)
    }

    /// What the member wants waits for `carryOutAll`.
    mutating func stepMember(_ input: MemberInput) {
        var time = now
        // As if the clock of whoever counts leases ran at twice its rate.
        if settings.flaw == .hurries { time = .zero + now.since(.zero) * 2 }
        let spotter = spotter(for: input)
        let wasCopy: Bool = isUnconfirmedCopy
        member!.step(input, at: time, into: &self.outputs)
        if wasCopy, !isUnconfirmedCopy { hasConfirmedCopy = true }
        spot(with: spotter)
    }

    mutating func carryOutAll(_ outputs: inout [Output]) {
        for point in spotted { outputs.append(.report(.spotted(point))) }
        spotted.removeAll(keepingCapacity: true)
        if hasConfirmedCopy { outputs.append(.report(.confirmedCopy(member!.replica.configuration))) }
        hasConfirmedCopy = false
        let wanted = self.outputs
        self.outputs.removeAll(keepingCapacity: true)
        for want in wanted where !hasFailed { carryOut(want, &outputs) }
    }

    private mutating func carryOut(_ want: MemberOutput, _ outputs: inout [Output]) {
        switch want {
        case .persist(let record):
            log?.append(record)
            outputs.append(.report(.wrote(record)))
            durability.onWrote(record)
        case .send(let message, let to, let after):
            guard !obstructs(message, to: to, &outputs) else { return }
            if case .replica(.promise(let promise)) = message, promise.lostVotes == nil,
                member!.replica.isRepairingLog
            {
                outputs.append(.report(.violated(Violation(.acceptance, "its promise hides lost votes"))))
            }
            if case .replica(.promise(let promise)) = message {
                outputs.append(
                    .report(.promised(epoch: promise.epoch, reportsLostVotes: promise.lostVotes != nil)))
            }
            let sent = MemberMessage(message)
            let after = settings.flaw == .answersBeforeDurable ? .none : after
            if case .replica(let message) = message,
                let complaint = durability.complaint(about: message, after: after)
            {
                outputs.append(.report(.letGo("a message to \(to) before \(complaint) was durable")))
            }
            if log?.isDurable(after) == true {
                send(sent, to: to, &outputs)
            } else {
                log?.send(sent, to: to)
            }
        case .setTimer(let timer, let range): outputs.append(.setTimer(.replica(timer), after: range))
        case .cancelTimer(let timer): outputs.append(.cancelTimer(.replica(timer)))
        case .answer(let client, let result):
            if !retries(client, after: result, &outputs) { answer(client, result, &outputs) }
        case .takeDigest(let slot): takeDigest(at: slot, &outputs)
        case .makeDurable, .copyStore, .catchUpCopy, .switchStore, .placeCopy, .discardCopy, .suspendStore:
            renew(want, &outputs)
        case .installCheckpoint(let id): installCheckpoint(id, &outputs)
        case .refuseCheckpoint(let id, _): refuseCheckpoint(id, &outputs)
        case .sendCheckpoint(let process): sendCheckpoint(to: process, &outputs)
        case .trim(let slot):
            log?.trim(before: slot)
            outputs.append(.report(.counted(.trims)))
        case .report(.raisesCorrupt(let process, let slot)):
            outputs.append(.report(.contradicted(by: process, at: slot)))
        case .report(.storesCompared(let slot, _)):
            outputs.append(.report(.compared(.counted(member!.witnesses, at: slot))))
        case .report(.logConflict(let conflict)):
            outputs.append(.report(.violated(Violation(.agreement, "it stops because of \(conflict)"))))
        case .report(.storeHasRoom): pass(.storeHasRoom, &outputs)
        case .report(.raisesNoSpace): pass(.noSpaceRaised, &outputs)
        case .report(.leaseRenewed): pass(.leaseRenewed, &outputs)
        case .membersChanged: watchPlace(.membersChanged, &outputs)
        case .report, .tellLeaderLost: break
        case .handedOver: pass(.handedOver, &outputs)
        case .stopped:
            // It ends at its next turn with the files, of which there may be none for want of something to write.
            outputs += [.end, .useFiles]
        case .retired:
            // Whoever waits is told, as by the server, which ends then.
            member!.finish(into: &self.outputs)
            carryOutAll(&outputs)
            isRetired = true
            outputs.append(.report(.retired))
        case .fail(.divergent): endAsOutvoted(&outputs)
        case .fail(.wentBack):
            hasFailed = true
            outputs.append(.report(.wentBack))
        case .fail:
            pass(.storeFailed, &outputs)
            hasFailed = true
            outputs += [.end, .useFiles]
        }
    }

    func send(_ message: MemberMessage, to process: ProcessID, _ outputs: inout [Output]) {
        let sent = settings.founds ? .ofFormation(identity.formation?.nonce ?? 0, message) : message
        outputs.append(.send(sent, to: process, after: .none))
    }

    mutating func answer(
        _ client: ClientToken, _ result: Result<ServiceAnswer, ServiceError>, _ outputs: inout [Output]
    ) {
        var seen: SeenState?
        if case .success(.ready) = result {
            do { seen = try readable.read { try SeenState(of: MemberClients.key(client), in: $0) } } catch {
                precondition((error as? StoreError)?.code == .damaged, "\(error)")
                return answer(client, .failure(.stopped), &outputs)
            }
        }
        outputs.append(.report(.answered(client, result, at: member!.applier.applied, seen: seen)))
    }

    /// Nothing of what was written can be seen where nothing is to be read.
    private var readable: any OrderedStore { keeper.isSuspended ? MemoryStore() : store.layers }

    func pass(_ point: MemberPoint, _ outputs: inout [Output]) {
        outputs.append(.report(.passed(point)))
    }
}
