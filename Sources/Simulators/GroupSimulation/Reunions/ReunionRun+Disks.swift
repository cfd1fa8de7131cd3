import Automata
import GroupCommunication
import Simulation

/// The state directories of a `ReunionRun`, and the one sequence that its members may deliver.
struct SimulatedDirectories {
    struct Disk {
        var contents: StoredLog
        var pending: (write: LogWrite, done: Instant)?
        /// From the loss of the machine's disk until its new one has caught up.
        var isLost = false
    }

    let limits: DurableLog.Limits
    let flaw: DurableLog.Flaw?
    let slowestWrite: TimeSpan
    var disks: [Disk]
    var sequence: [ListKeeper.Entry] = []
    var counts: (wipes: Int, powerFailures: Int, compactions: Int) = (0, 0, 0)

    init(machines: Int, flaw: DurableLog.Flaw?, random: inout SeededRandom) {
        var limits = DurableLog.Limits()
        (limits.compactionBytes, limits.messageBytes) = (
            random.element([600, 20_000]), random.element([200, 4096])
        )
        (self.limits, self.flaw) = (limits, flaw)
        slowestWrite = .milliseconds(random.element([1, 40, 400]))
        disks = (0..<machines).map { _ in Disk(contents: StoredLog(disk: random.next() | 1)) }
    }
}

extension ReunionRun {
    func log(of index: Int) -> DurableLog? {
        directories.map {
            DurableLog(
                LifeID(lives), stored: $0.disks[index].contents,
                role: SeedRole(name: "m\(index)", isSeed: true, seedCount: UInt64(machines.count)),
                limits: $0.limits,
                flaw: $0.flaw)
        }
    }

    mutating func begin(_ write: LogWrite, at index: Int) {
        guard let slowest = directories?.slowestWrite else { return }
        let done: Instant = now + random.span(in: .zero...slowest)
        directories?.disks[index].pending = (write, done)
        if write.isReplacement { directories?.counts.compactions += 1 }
    }

    /// Returns whether a write has become durable.
    mutating func finishWrite(at index: Int, isForced: Bool = false) -> Bool {
        guard let (write, done) = directories?.disks[index].pending, isForced || done <= now else {
            return false
        }
        directories?.disks[index].pending = nil
        if directories?.disks[index].contents.apply(write) != true { fail("a write leaves a gap in the log") }
        if directories?.disks[index].contents.hasEntryOfPromisedEpoch == true {
            directories?.disks[index].isLost = false
        }
        return true
    }

    /// A write in progress is durable or not. At most a minority of the disks is lost at a time.
    mutating func crashDisk(at index: Int) {
        guard let lost = directories?.disks.count(where: \.isLost) else { return }
        if random.coin() { _ = finishWrite(at: index, isForced: true) }
        directories?.disks[index].pending = nil
        guard random.chance(300_000),
            directories?.disks[index].isLost == true || 2 * (lost + 1) < machines.count
        else { return }
        let empty = StoredLog(disk: random.next() | 1)
        directories?.disks[index] = SimulatedDirectories.Disk(contents: empty, isLost: true)
        directories?.counts.wipes += 1
    }

    /// Every application's list is a prefix of one sequence, at all times.
    mutating func checkList(at index: Int, from start: Int) {
        guard let list = hosts[index]?.application.list, let known = directories?.sequence.count else {
            return
        }
        let common: Range<Int> = min(start, known)..<min(list.count, known)
        if directories?.sequence[common] != list[common] {
            fail(
                "machine \(index + 1) delivers other multicasts than a member has delivered before, at \(now)"
            )
        }
        directories?.sequence += list.dropFirst(known)
    }
}
