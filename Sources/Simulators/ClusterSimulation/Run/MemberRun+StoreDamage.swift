import Automata
import Coordination
import Paxos
import Replica
import Simulation

/// The members whose stores the run has damaged since their last successful start.
struct DamagedStores {
    var damaged: [ProcessID] = []
    /// Those that have asked their peers for a checkpoint.
    var awaited: [ProcessID] = []

    mutating func noteDamage(of process: ProcessID) {
        if !damaged.contains(process) { damaged.append(process) }
    }

    mutating func forget(_ process: ProcessID) {
        damaged.removeAll { $0 == process }
        awaited.removeAll { $0 == process }
    }
}

// Damage in stores, and its repair. It costs no vote, so it may strike any number of members.
extension MemberRun {
    mutating func damageStore() {
        guard shelter == nil else { return }
        let process: ProcessID = random.element(roster.started)
        guard isRunning(process), knowsFormation(process) else { return }
        // Mostly one member at a time, so that most runs keep an intact copy.
        guard stores.awaited.allSatisfy({ $0 == process }) || random.chance(200_000) else { return }
        if random.coin() { takeDown(process, for: .milliseconds(UInt64(random.number(in: 0...1_000)))) }
        let files: SimulatedFiles = cluster.disk(of: process).cachedFiles
        guard let damage = StoreDamage(files, &random) else { return }
        damage.strike(files)
        stores.noteDamage(of: process)
        statistics[damage.kind.count] += 1
        if damage.isInPoint { statistics.note(.pointDamaged) }
        if !cluster.isUp(process) {
            if random.chance(300_000) { files.stop(afterOperations: random.index(48)) }
        } else if !damage.isInPoint {
            // Only a start reads the point.
            let table: StoreTable = random.element(StoreTable.allCases)
            let beats: Int = random.number(in: 1...SimulatedChecksums.longestScrubBeats)
            cluster[process]?.store.file.checksums.damage(table, scrubbedAfter: beats)
        }
    }

    /// A repair would hide a store that a crash has left unusable, so damage that the run did not cause is a violation.
    mutating func onFoundStoreDamaged(_ process: ProcessID, _ cause: String) throws(Violation) {
        guard stores.damaged.contains(process) || roster.mayRefuse(process) else {
            throw Violation(.recovery, "\(process) cannot use a store that nothing has damaged: \(cause)")
        }
        statistics.note(.storeDamageFound)
    }

    mutating func onAwaitsStore(_ process: ProcessID) {
        if !stores.awaited.contains(process) { stores.awaited.append(process) }
        guard !areFaultsOver, cluster.isUp(process), random.chance(300_000) else { return }
        cluster.disk(of: process).cachedFiles.stop(afterOperations: random.index(48))
    }

    /// The machine has stopped in the middle of a file operation.
    mutating func takeDownSoon(_ process: ProcessID) {
        takeDown(process, for: .milliseconds(UInt64(random.number(in: 0...500))))
    }

    /// Whether a running member has damage that it has yet to find or to restart for.
    var hasUnrepairedStore: Bool {
        members.contains { process in
            cluster.inspect(process) { $0.store.file.checksums.damagedTable != nil } == true
        }
    }

    /// Whether members are right to go on waiting for a checkpoint: no running member has applied everything, and without
    /// the waiting ones there is no leader to bring one up to date.
    var mayLackIntactStore: Bool {
        let running: [ProcessID] = up.filter { roster.present.contains($0) }
        return roster.present.contains { stores.awaited.contains($0) }
            && !running.contains { judge.applied(at: $0) == judge.last || isLeading($0) }
    }
}
