import Automata
import Paxos
import Replica
import Simulation

/// Decides when a run makes a `TrialStart`. It has its own generator, so trials change nothing else in a run.
struct TrialSchedule {
    enum Kind {
        /// A bit is flipped in one record of the WAL.
        case damagedRecord
        /// A bit is flipped in a promise and another in its marker, while they are the last records.
        case damagedPromise
        case lostNewestSegment
        /// The store has not applied the slots of the segments that were removed.
        case outdatedStore
        /// The latest flush record of a store that was just copied is damaged.
        case damagedFlushRecord
    }

    var random: SeededRandom
    private var due: [(process: ProcessID, kind: Kind)] = []
    /// These become due when the member has made its next record durable.
    private var waiting: [(process: ProcessID, kind: Kind)] = []
    private var nextAtAnyMember: Instant = .zero
    private var nextAtJoiner: Instant = .zero
    /// Opening a store costs more than all other trials.
    private var storeTrialsLeft: Int = 4
    private let joiners: [ProcessID]
    /// Only a store with little memory is flushed while it is a partial copy.
    private let copyPPM: UInt64

    init(seed: UInt64, _ plan: MemberPlan) {
        random = SeededRandom(seed: seed ^ 0x7472_6961_6c73)
        joiners = plan.spares
        copyPPM = plan.keeper.memoryBytes <= 50_000 ? 300_000 : 10_000
    }

    mutating func note(_ news: MemberNews, of process: ProcessID, at now: Instant) {
        switch news {
        case .wrote(.promised): if random.chance(100_000) { waiting.append((process, .damagedPromise)) }
        case .counted(.trims): if random.chance(100_000) { waiting.append((process, .outdatedStore)) }
        case .passed(.copyPlaced), .passed(.checkpointInstalled):
            guard storeTrialsLeft > 0, random.chance(copyPPM) else { return }
            storeTrialsLeft -= 1
            due.append((process, .damagedFlushRecord))
        case .madeDurable: onDurable(process, at: now)
        default: break
        }
    }

    private mutating func onDurable(_ process: ProcessID, at now: Instant) {
        due += waiting.filter { $0.process == process }
        waiting.removeAll { $0.process == process }
        if nextAtAnyMember <= now {
            nextAtAnyMember = now + random.span(in: .zero ... .seconds(8))
            due.append((process, random.chance(250_000) ? .lostNewestSegment : .damagedRecord))
        } else if nextAtJoiner <= now, joiners.contains(process) {
            nextAtJoiner = now + random.span(in: .zero ... .seconds(2))
            due.append((process, .damagedRecord))
        }
    }

    mutating func takeDue() -> (process: ProcessID, kind: Kind)? { due.popLast() }
}
