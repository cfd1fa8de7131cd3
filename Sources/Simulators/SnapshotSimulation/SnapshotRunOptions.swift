import Automata
import GlobalSnapshot
import Simulation

/// A deliberate error at the boundary between a snapshot core and its host, for the tests that show that the
/// verifier sees what it is there to see.
package enum SnapshotFlaw: String, Hashable, Sendable, CaseIterable {
    /// Chandy and Lamport's algorithm on channels that do not keep order.
    case overtakes
    /// Lai and Yang's algorithm, collected without the counts of white messages.
    case dropsWhiteCounts
}

/// One simulated run with snapshots. Everything that is not said here is drawn from the seed.
package struct SnapshotRunOptions: Hashable, Sendable {
    package enum Algorithm: String, Hashable, Sendable, CaseIterable { case chandyLamport, laiYang }
    package enum Application: String, Hashable, Sendable, CaseIterable { case tokens, bank }

    package var seed: UInt64
    package var algorithm: Algorithm
    package var application: Application
    /// How many processes ask for snapshots, at about the same time.
    package var initiators: Int
    package var collection: SnapshotSettings.Collection = .flooding
    /// A process crashes in the middle.
    package var hasDeparture = false
    package var flaw: SnapshotFlaw?
    package var keeping: Trace.Keeping = .hashOnly

    package init(seed: UInt64, algorithm: Algorithm, application: Application, initiators: Int) {
        self.seed = seed
        self.algorithm = algorithm
        self.application = application
        self.initiators = initiators
    }

    /// Only Chandy and Lamport's algorithm needs it.
    var keepsOrder: Bool { algorithm == .chandyLamport && flaw != .overtakes }
}

/// What a run was, and what was wrong with it.
package struct SnapshotRunOutcome: Hashable, Sendable {
    package var hash = StableHash()
    package var violation: String?
    package var events = 0
    package var processes = 0
    /// Distinct snapshots that were complete, each with its witness.
    package var snapshots = 0
    package var aborted = 0
    /// Swaps of neighbours, over all witnesses.
    package var swaps = 0
    /// Messages recorded in channels, over all snapshots.
    package var messagesInChannels = 0
    /// The last lines of the trace, where it was kept.
    package var trace: [String] = []
}

extension SnapshotTopology {
    /// A ring in drawn order, and drawn channels across it.
    static func drawn(_ count: Int, from random: inout SeededRandom) -> SnapshotTopology {
        let processes = (1...count).map { ProcessID(UInt64($0)) }
        var channels = ring(random.shuffled(processes)).channels
        let density = random.below(600_000)
        for from in processes {
            for to in processes where from != to && random.chance(density) {
                channels.append(ChannelID(from: from, to: to))
            }
        }
        return SnapshotTopology(processes: processes, channels: channels)
    }
}
