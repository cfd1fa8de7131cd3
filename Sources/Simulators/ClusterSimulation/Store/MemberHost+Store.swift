import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

// The store: what is written to it, on this thread or another.
extension MemberHost {
    var digest: StoreDigest {
        do {
            return try store.file.checksums.unverified { try store.layers.read { try StoreDigest(of: $0) } }
        } catch {
            preconditionFailure("\(error)")
        }
    }

    mutating func writeWhenDue(_ outputs: inout [Output]) {
        guard member!.glance.isBatchDue || member!.glance.isCompactionDue, !isWriteAsked else { return }
        let layers = store.layers
        guard !member!.waitsForDisk(isBehind: layers.isBehind, isFull: layers.isFull) else {
            return pass(.waitedForDisk, &outputs)
        }
        guard settings.applyDelay == .zero, member!.glance.isBatchDue else {
            isWriteAsked = true
            let delay = max(settings.applyDelay, .milliseconds(1))
            return outputs.append(.setTimer(.apply, after: .zero...delay))
        }
        write(&outputs)
    }

    mutating func write(_ outputs: inout [Output]) {
        do {
            precondition(
                !keeper.isSuspended || !(member!.glance.isBatchDue || member!.glance.isCompactionDue),
                "something is to be written to a store that is not to be relied on")
            if member!.glance.isBatchDue {
                if random.below(1_000) < keeper.plan.rollbacks { try writeAndRollBack() }
                if random.below(1_000) < settings.awayPerMille {
                    try writeTooMuch()
                    away = member!.applier
                    tell(.batchLeft, &outputs)
                    pass(.batchAway, &outputs)
                    return outputs.append(.setTimer(.batchBack, after: .zero ... .milliseconds(300)))
                }
                if let applier = disorderedApplier() {
                    return apply(try store.layers.write { try applier.batch(in: $0) }, &outputs)
                }
                apply(try store.layers.write { try member!.nextBatch(in: $0) }, &outputs)
            } else if member!.glance.isCompactionDue {
                // Small pieces end in the middle of a key.
                let limit = random.element([3, 20, 256])
                let step = try store.layers.write { try member!.nextCompaction(in: $0, limit: limit) }
                if step.removed > 0 { pass(.compacted, &outputs) }
                tell(.compacted(step), &outputs)
            }
        } catch {
            onWriteFailed(error, &outputs)
        }
    }

    /// That a batch is more than one thread may do is seen when a part of it is written, of which nothing stays.
    private mutating func writeTooMuch() throws {
        struct TooMuch: Error {}
        let allowance = WorkAllowance(units: random.element([0, 2, 10, 5_000]))
        do {
            try store.layers.write {
                _ = try member!.nextBatch(in: $0, within: allowance)
                throw TooMuch()
            }
        } catch is TooMuch, is WorkAllowance.Spent {}
    }

    /// A transaction that fails must leave no trace, even if the next one writes other rows than it did.
    private mutating func writeAndRollBack() throws {
        struct RolledBack: Error {}
        let junk: [UInt8] = [0xFF]
        var draws: SeededRandom = random.fork()
        do {
            try store.layers.write { (transaction: any OrderedTransaction) throws -> Void in
                for table: StoreTable in StoreTable.allCases where draws.coin() {
                    let cursor: any OrderedCursor = try transaction.cursor(in: table)
                    let first: [UInt8] = try cursor.seekToFirst() ? [UInt8](cursor.key) : [0]
                    let last: [UInt8] = try cursor.seekToLast() ? [UInt8](cursor.key) : [0]
                    try (last + [0]).withUnsafeBytes { key in
                        try junk.withUnsafeBytes { try transaction.append($0, for: key, in: table) }
                    }
                    for key: [UInt8] in [first, last, first] where draws.coin() {
                        if draws.coin() {
                            try transaction.put(junk, for: key, in: table)
                        } else {
                            try transaction.remove(key, in: table)
                        }
                    }
                }
                throw RolledBack()
            }
        } catch is RolledBack {}
    }

    mutating func onBatchBack(_ outputs: inout [Output]) {
        guard let applier = away else { return }
        // Whoever writes to a store that is full waits for the point that is being made.
        guard keeper.steps == nil || !store.layers.isFull else {
            return outputs.append(.setTimer(.batchBack, after: .milliseconds(10) ... .milliseconds(10)))
        }
        away = nil
        do {
            apply(try store.layers.write { try applier.batch(in: $0) }, &outputs)
        } catch {
            tell(.batchReturned, &outputs)
            onWriteFailed(error, &outputs)
        }
    }

    private mutating func onWriteFailed(_ error: any Error, _ outputs: inout [Output]) {
        guard let error = error as? StoreError else { preconditionFailure("\(error)") }
        // The process ends after this step.
        guard error.code != .damaged else { return }
        // Whoever writes may hear of it before the store thread tells.
        guard store.layers.syncFailure == nil else {
            return tell(.pointFailed(error, isSyncFailed: true), &outputs)
        }
        precondition(error.code == .full, "\(error)")
        pass(.storeFull, &outputs)
        tell(.storeFull, &outputs)
    }

    private mutating func apply(_ batch: AppliedBatch, _ outputs: inout [Output]) {
        let first = member!.applier.applied.next
        let hadAlarm: Bool = hasOwnDivergenceAlarm
        stepMember(.applied(batch))
        if !hadAlarm, hasOwnDivergenceAlarm { expectStopAsOutvoted(&outputs) }
        // A checkpoint that waited for the batch comes only after what it has applied is told.
        defer { carryOutAll(&outputs) }
        let entries = member!.replica.chosenEntries(
            after: Slot(first.rawValue - 1), through: member!.applier.applied, bytesLimit: .max)
        for case .expired in batch.consequences.leases { pass(.leaseExpired, &outputs) }
        // Nothing, where a checkpoint held it all.
        guard !entries.isEmpty else { return }
        // What differs stays different for long, and a look at the whole store takes longer than the batch.
        let isLookedAt = member!.applier.applied.rawValue % 4 == 0
        outputs.append(
            .report(.applied(first: first, entries, batch.results, isLookedAt ? digest : nil)))
    }
}
