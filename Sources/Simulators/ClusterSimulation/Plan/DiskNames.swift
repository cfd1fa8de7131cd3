import Automata
import Paxos
import Simulation

/// The name of each process's present disk, drawn from the seed. The run and its boot function share it.
final class DiskNames {
    private var random: SeededRandom
    private var names: [(process: ProcessID, disk: DiskID)] = []
    private var replaced: [ProcessID] = []

    init(seed: UInt64) { random = SeededRandom(seed: seed ^ 0x6469_736b) }

    func disk(of process: ProcessID) -> DiskID {
        if let found = names.first(where: { $0.process == process }) { return found.disk }
        names.append((process, DiskID(random.next() | 1)))
        return names[names.count - 1].disk
    }

    func replace(_ process: ProcessID) {
        names.removeAll { $0.process == process }
        replaced.append(process)
    }

    /// The process has a disk again that it had earlier.
    func restore(_ disk: DiskID, of process: ProcessID) {
        names.removeAll { $0.process == process }
        names.append((process, disk))
    }

    /// Grows from one disk of a process to the next, like the clock from which a server takes it.
    func incarnationFloor(of process: ProcessID) -> UInt64 { UInt64(replaced.count { $0 == process }) << 20 }
}
