import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

// Durable points and the store made anew: what the store thread does, as far as the member wants it.
extension MemberHost {
    private static let noRoom = StoreError(.full, "the disk has no room")

    mutating func renew(_ want: MemberOutput, _ outputs: inout [Output]) {
        switch want {
        case .makeDurable(let slot): keeper.give(.synchronize(slot))
        case .copyStore(let source):
            // A sync that fails is the worse for a copy that is asked for meanwhile.
            if let pointFile, keeper.fails(keeper.plan.failingCopies) { pointFile.failingSync = (0, .noRoom) }
            keeper.give(.copy(source))
        case .catchUpCopy(let entries): keeper.give(.catchUp(entries))
        case .placeCopy: keeper.give(.place)
        case .switchStore(let rest): switchStore(rest, &outputs)
        case .discardCopy:
            pass(.copyDiscarded, &outputs)
            dropCopy()
        case .suspendStore: keeper.isSuspended = true
        default: preconditionFailure("not of the store: \(want)")
        }
        beginJob(&outputs)
    }

    private mutating func beginJob(_ outputs: inout [Output]) {
        if keeper.begin() { outputs.append(.setTimer(.keeper, after: .zero...keeper.plan.delay)) }
    }

    mutating func onKeeper(_ outputs: inout [Output]) {
        switch keeper.job {
        case nil: preconditionFailure("the store thread has nothing to do")
        case .synchronize(let slot): synchronize(slot, &outputs)
        case .copy(let source): copy(source, &outputs)
        case .catchUp(let entries):
            pass(.copyCaughtUp, &outputs)
            let relief = relieveStore(&outputs)
            endCopying(&outputs) { host in
                try relief.get()
                try host.keeper.copy!.apply(entries)
                try host.keeper.copy!.synchronize()
            }
        case .place:
            let relief = relieveStore(&outputs)
            let result = storeResult { host in
                try relief.get()
                guard !host.keeper.fails(host.keeper.plan.failingCopies) else { throw Self.noRoom }
                try host.keeper.copy!.store.moveIntoPlace()
            }
            keeper.end()
            if case .failure(let error) = result {
                pass(.copyNotPlaced, &outputs)
                return tellAndBegin(.copyNotPlaced(error), &outputs)
            }
            keeper.copy = nil
            pass(.copyPlaced, &outputs)
            tellAndBegin(.copyPlaced, &outputs)
        }
    }

    /// There are no points while a copy is made.
    private mutating func relieveStore(_ outputs: inout [Output]) -> Result<Void, StoreError> {
        guard store.layers.syncFailure == nil, store.layers.isBehind else { return .success(()) }
        pass(.relievedWhileCopied, &outputs)
        let result = storeResult { host in
            let file = host.store.file
            if host.keeper.fails(host.keeper.plan.failingSyncs) {
                file.failingSync = host.keeper.failingSync()
            }
            defer { file.failingSync = nil }
            try host.store.layers.synchronize()
        }
        // Nothing may be read from now on, whatever becomes of the copy.
        if case .failure(let error) = result, store.layers.syncFailure != nil {
            pass(.syncFailed, &outputs)
            tell(.pointFailed(error, isSyncFailed: true), &outputs)
        }
        return result
    }

    private mutating func tellAndBegin(_ input: MemberInput, _ outputs: inout [Output]) {
        tell(input, &outputs)
        beginJob(&outputs)
    }

    /// What was copied of a store whose sync has failed may be anything.
    private mutating func storeResult(
        _ body: (inout MemberHost) throws -> Void
    ) -> Result<Void, StoreError> {
        do { return .success(try body(&self)) } catch let error as StoreError { return .failure(error) } catch
        {
            return .failure(StoreError(.failed, "\(error)"))
        }
    }

    private mutating func copy(_ source: StoreCopySource, _ outputs: inout [Output]) {
        var isWhole = false
        let relief = relieveStore(&outputs)
        let result = storeResult { host in
            try relief.get()
            if host.keeper.copying == nil {
                let layers = host.store.layers
                host.keeper.copying = try StoreCopying(
                    of: source == .point ? layers.openPoint() : layers.openView(),
                    in: host.keeper.newStore(on: host.files), pieceBytes: host.keeper.plan.copiedBytes)
            }
            for _ in 0..<host.keeper.stepsAtOnce() where !isWhole {
                isWhole = try !host.keeper.copying!.next()
            }
        }
        if case .success = result, !isWhole {
            return outputs.append(.setTimer(.keeper, after: .zero...keeper.plan.stepDelay))
        }
        endCopying(&outputs) { host in
            try result.get()
            host.keeper.copy = try SimulatedKeeper.Copy(host.keeper.copying!.store)
        }
    }

    private mutating func endCopying(
        _ outputs: inout [Output], _ body: (inout MemberHost) throws -> Void
    ) {
        let result = storeResult { host in
            try body(&host)
            if host.keeper.fails(host.keeper.plan.failingCopies) { throw Self.noRoom }
        }
        if case .failure = result { keeper.copying?.store.discard() }
        keeper.end()
        if case .failure(let error) = result {
            dropCopy()
            pass(.copyFailed, &outputs)
            return tellAndBegin(.copyFailed(error), &outputs)
        }
        if away != nil { pass(.copiedWhileAway, &outputs) }
        tellAndBegin(.storeCopied(keeper.copy!.standing), &outputs)
    }

    private mutating func dropCopy() {
        keeper.copy?.store.discard()
        keeper.copy = nil
    }

    // MARK: durable points

    /// Takes some steps, and further ones after others have had time to write.
    private mutating func synchronize(_ slot: Slot, _ outputs: inout [Output]) {
        do {
            if keeper.steps == nil {
                keeper.steps = try store.layers.beginPoint()
                pointFile = store.file
                pointFile?.lacksRoom = keeper.fails(keeper.plan.pointsWithoutRoom)
                if keeper.fails(keeper.plan.failingSyncs) { pointFile?.failingSync = keeper.failingSync() }
            }
            for _ in 0..<keeper.stepsAtOnce() {
                guard try keeper.steps!.next() else { return endPoint(.stored(upTo: slot), &outputs) }
            }
            outputs.append(.setTimer(.keeper, after: .zero...keeper.plan.stepDelay))
        } catch let error as StoreError {
            // As the server's host sees it: another store may be in use by now.
            let isSyncFailed = store.layers.syncFailure != nil
            pass(isSyncFailed ? .syncFailed : .pointWithoutRoom, &outputs)
            endPoint(.pointFailed(error, isSyncFailed: isSyncFailed), &outputs)
        } catch { preconditionFailure("\(error)") }
    }

    private mutating func endPoint(_ input: MemberInput, _ outputs: inout [Output]) {
        // What was to fail and was not come by.
        if let pointFile { (pointFile.lacksRoom, pointFile.failingSync) = (false, nil) }
        pointFile = nil
        keeper.end()
        tellAndBegin(input, &outputs)
    }

    // MARK: the switch

    private mutating func switchStore(_ rest: [Entry], _ outputs: inout [Output]) {
        do {
            guard rest.isEmpty || !keeper.isLongSwitch() else {
                try keeper.copy!.apply(Array(rest.prefix(rest.count / 2)))
                pass(.switchPutOff, &outputs)
                return tell(.switchPutOff(keeper.copy!.standing), &outputs)
            }
            try keeper.copy!.apply(rest)
        } catch { preconditionFailure("\(error)") }
        use(keeper.copy!.store)
        pass(.storeMadeAnew, &outputs)
        outputs.append(.report(.installed(upTo: keeper.copy!.standing.applied, digest)))
        tell(.storeSwitched(keeper.copy!.standing), &outputs)
    }

    /// Another store is the one in use.
    mutating func use(_ other: SimulatedStore) {
        other.file.capacity = store.file.capacity
        store = other
        keeper.isSuspended = false
    }
}
