import Automata
import Coordination
import LayeredStore
import Member
import Paxos
import Simulation

/// The store thread of a simulated member: it does one thing after the other, and now and then its disk fails. What it does
/// takes time, in which others write: durable points and copies come about step by step.
struct SimulatedKeeper {
    enum Job {
        case synchronize(Slot)
        case copy(StoreCopySource)
        case catchUp([Entry])
        case place
    }

    struct Copy {
        let store: SimulatedStore
        var applier: Applier
        /// Up to where a restart would find it, were it in place.
        var durable: Slot

        init(_ store: SimulatedStore) throws {
            self.store = store
            try store.layers.synchronizeCompleteCopy()
            applier = try store.layers.read { try Applier(from: $0) }
            durable = try store.durableSlot()
        }

        var standing: StoreCopyStanding {
            StoreCopyStanding(
                applied: applier.applied, durable: durable, revision: applier.ledger.revision)
        }

        mutating func apply(_ entries: [Entry]) throws {
            applier.enqueue(first: applier.applied.next, entries)
            while applier.hasWork {
                applier.adopt(try store.layers.write { [applier] in try applier.batch(in: $0) })
            }
        }

        mutating func synchronize() throws {
            try store.layers.synchronize()
            durable = try store.durableSlot()
        }
    }

    struct Arrival {
        let id: CheckpointID
        let store: SimulatedStore
        let slot: Slot
        let number: UInt64
        let from: ProcessID
    }

    let plan: KeeperPlan
    private var random: SeededRandom
    private var failuresLeft: Int

    private var jobs: [Job] = []
    private var isBusy = false
    /// Of the durable point that is being made.
    var steps: PointSteps?
    /// The copy that is being made, and the one that is.
    var copying: StoreCopying?
    var copy: Copy?
    /// The member wants nothing to be read.
    var isSuspended = false

    /// On its way to the disk, and those of which the member was told.
    var incoming: Arrival?
    var arrivals: [Arrival] = []
    private var lastArrival: UInt64 = 0
    private var lastStore: UInt64 = 0

    init(_ plan: KeeperPlan, seed: UInt64) {
        self.plan = plan
        random = SeededRandom(seed: seed &+ 1)
        failuresLeft = plan.failures
    }

    mutating func arrivalID() -> CheckpointID {
        lastArrival += 1
        return CheckpointID(lastArrival)
    }

    mutating func newStore(on files: SimulatedFiles) throws -> SimulatedStore {
        lastStore += 1
        return try SimulatedStore(new: lastStore, on: files, plan)
    }

    // MARK: its work

    mutating func give(_ job: Job) { jobs.append(job) }

    /// True when the next piece of work is to begin in a while.
    mutating func begin() -> Bool {
        guard !isBusy, !jobs.isEmpty else { return false }
        isBusy = true
        return true
    }

    var job: Job? { jobs.first }

    mutating func end() {
        (steps, copying) = (nil, nil)
        jobs.removeFirst()
        isBusy = false
    }

    // MARK: chance

    mutating func fails(_ perMille: UInt64) -> Bool {
        guard failuresLeft > 0, random.below(1_000) < perMille else { return false }
        failuresLeft -= 1
        return true
    }

    mutating func isLongSwitch() -> Bool { random.below(1_000) < plan.longSwitches }

    /// How many steps of a point or a copy are taken at once, and which of its syncs fails when one does.
    mutating func stepsAtOnce() -> Int { random.element([1, 1, 3, 20]) }
    mutating func failingSync() -> (after: Int, code: FileError.Code) {
        (random.index(2), random.chance(250_000) ? .failed : .noRoom)
    }
}
