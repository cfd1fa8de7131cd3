import Automata
import Paxos
import Simulation

/// The name of each process's present disk, and nonces, drawn once for all from the seed. A reference, as the
/// harness and whoever starts processes share it.
final class DiskNames {
    private var random: SeededRandom
    private var names: [(process: ProcessID, disk: DiskID)] = []

    init(seed: UInt64) { random = SeededRandom(seed: seed ^ 0x6469_736b) }

    func disk(of process: ProcessID) -> DiskID {
        if let found = names.first(where: { $0.process == process }) { return found.disk }
        names.append((process, DiskID(random.next() | 1)))
        return names[names.count - 1].disk
    }

    func replace(_ process: ProcessID) { names.removeAll { $0.process == process } }

    func drawNonce() -> UInt64 { random.next() | 1 }
}
