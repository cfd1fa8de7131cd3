import Automata
import Paxos

/// What a replica had made durable, folded from its records in order.
///
/// The state machine is stored apart from the log and is at some slot of its own; what the log holds about
/// slots up to there is used only to help others.
public struct ReplicaDurableState: Hashable, Sendable {
    public private(set) var incarnation: UInt64 = 0
    public private(set) var isMember = false
    public private(set) var acceptor = Acceptor()
    /// What the log says is chosen; the state machine may be ahead of it.
    public private(set) var chosenUpTo: Slot = .zero
    package private(set) var lostVotes: LostVotes?
    var removedSegments: RemovedSegments = RemovedSegments()
    /// Where the state machine is.
    public let storedUpTo: Slot
    /// In force after `storedUpTo`.
    public let configuration: Configuration

    /// The state of a new process of a new cluster.
    public init(bootstrap: Configuration) { self.init(storedUpTo: .zero, bootstrap) }

    /// The state of a new process that joins an existing cluster, to which a leader will talk once the
    /// process is a member.
    public static let joining = ReplicaDurableState(storedUpTo: .zero, .unknown)

    /// Continues from a state machine that had applied everything up to `applied`, in force `configuration`.
    public init(storedUpTo applied: Slot, _ configuration: Configuration) {
        storedUpTo = applied
        self.configuration = configuration
    }

    /// Takes the next record of the log. Throws `ReplicaRecoveryError` when the log does not continue what
    /// came before it or the state machine.
    public mutating func absorb(_ record: ReplicaRecord) throws(ReplicaRecoveryError) {
        if let removed: Slot = removedSegments.note(record), removed > storedUpTo {
            throw ReplicaRecoveryError(
                "the WAL no longer holds slot \(removed), and the store has applied only up to slot \(storedUpTo)"
            )
        }
        switch record {
        case .started(let number, let member):
            incarnation = max(incarnation, number)
            isMember = isMember || member
        case .promised(let ballot):
            _ = acceptor.prepare(ballot)
        case .accepted(let marker) where marker.entries.isEmpty:
            marker.repairRole?.update(&lostVotes)
        case .accepted(let acceptance):
            if acceptance.first > acceptor.accepted.last.next {
                // The segments before it are gone, which they may only once all their slots are stored.
                let before = Slot(acceptance.first.rawValue - 1)
                guard before <= storedUpTo else {
                    throw ReplicaRecoveryError(
                        "the WAL is missing slots \(acceptor.accepted.last.next)...\(before), and the "
                            + "store has applied only up to slot \(storedUpTo)")
                }
                acceptor.trim(upTo: before)
            }
            if acceptance.repairRole == .copied {
                acceptor.restore(acceptance.entries, first: acceptance.first, ballot: acceptance.ballot)
                return
            }
            guard
                case .accepted = acceptor.accept(
                    acceptance.ballot, first: acceptance.first, entries: acceptance.entries)
            else {
                throw ReplicaRecoveryError(
                    "slot \(acceptance.first) was accepted at \(acceptance.ballot) after "
                        + "\(acceptor.promised) was promised")
            }
            try hint(acceptance.chosenUpTo)
        case .chosen(let slot):
            try hint(slot)
        case .floor(let slot):
            guard slot <= storedUpTo else {
                throw ReplicaRecoveryError(
                    "the WAL was trimmed up to slot \(slot), but the store has applied only up to slot "
                        + "\(storedUpTo)")
            }
            acceptor.trim(upTo: slot)
            chosenUpTo = max(chosenUpTo, slot)
        }
    }

    /// Whether the process may not be the only voter. The store lags behind the WAL, so `configuration` alone does not tell.
    package func hasVoters(besides process: ProcessID) -> Bool {
        guard configuration.voters == [process] else { return true }
        let log: AcceptedLog = recoveredAcceptor.accepted
        for case .configuration(_, let next) in log.entries(
            from: storedUpTo.next, through: log.last, bytesLimit: .max)
        where next.voters != [process] { return true }
        return false
    }

    /// The configuration that the process reaches without help, by applying the entries that it knows to be chosen.
    var chosenConfiguration: Configuration {
        guard chosenUpTo > storedUpTo else { return configuration }
        var latest: Configuration = configuration
        for case .configuration(_, let next) in acceptor.accepted.entries(
            from: storedUpTo.next, through: chosenUpTo, bytesLimit: .max)
        { latest = next }
        return latest
    }

    /// Makes the replica report that any of its latest acceptances may be missing, until it has caught up.
    package mutating func doubtLastWrites() {
        lostVotes = LostVotes(includesLastWrite: true).merged(with: lostVotes)
    }

    /// Makes the next start take a number above this one.
    package mutating func skipIncarnations(upTo number: UInt64) { incarnation = max(incarnation, number) }

    private mutating func hint(_ slot: Slot) throws(ReplicaRecoveryError) {
        guard slot <= max(acceptor.accepted.last, storedUpTo) else {
            throw ReplicaRecoveryError(
                "slot \(slot) is marked as committed, but the WAL ends at slot \(acceptor.accepted.last)")
        }
        chosenUpTo = max(chosenUpTo, slot)
    }

    /// The acceptor with nothing in its log up to the state machine's slot that is not known to be chosen:
    /// what was accepted there at an old ballot need not be what was chosen. Nor does the log end before that
    /// slot: when its segments went, the floor may have been known only to them.
    var recoveredAcceptor: Acceptor {
        var acceptor = acceptor
        if chosenUpTo < storedUpTo || acceptor.accepted.last < storedUpTo { acceptor.trim(upTo: storedUpTo) }
        return acceptor
    }
}

/// The log and the state machine of a process do not fit together: one of them was lost, replaced or damaged.
public struct ReplicaRecoveryError: Error, Hashable, Sendable, CustomStringConvertible {
    public let message: String
    public init(_ message: String) { self.message = message }
    public var description: String { message }
}
