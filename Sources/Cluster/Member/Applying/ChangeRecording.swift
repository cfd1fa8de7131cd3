import Automata
import Coordination
import Paxos

/// What an `Applier` records about the commands that it applies: the change journal, and the commands for the archive.
/// Neither affects the replicated state.
package struct ChangeRecording: Sendable {
    /// The host's wall clock, for changes that bring no time of their own. The host sets it before each batch.
    package var unixMilliseconds: Int64 = 0
    /// The host's monotonic clock, by which changes age. While it stands still, no further change expires.
    package var now: Instant = .zero
    package let keepsCommands: Bool
    private(set) var journal: ChangeJournal?
    private var origins = OriginResolver()

    /// - Parameter retention: nil leaves the journal in the store untouched.
    package init(retention: ChangeJournal.Retention? = nil, keepsCommands: Bool = false) {
        (journal, self.keepsCommands) = (retention.map(ChangeJournal.init), keepsCommands)
    }

    /// Call this when another store takes the place of the one that was applied to.
    package mutating func forgetStore() { journal?.forgetStore() }

    func begin(_ turn: inout Turn, after revision: Int64) {
        journal?.begin(&turn, after: revision, at: unixMilliseconds)
    }

    /// Tells the turn where its next command comes from, and returns the time of that command.
    mutating func begin(_ payload: Payload, of id: ProposalID, in turn: inout Turn) -> Int64 {
        var time: Int64 = unixMilliseconds
        guard turn.journalDraft != nil || keepsCommands else { return time }
        origins.resolve(payload, number: id.number, of: id.process) { (origin: UnsafeRawBufferPointer?) in
            turn.journalDraft?.begin(origin: origin)
            if let origin { time = ChangeOrigin.time(of: origin) }
        }
        return time
    }

    mutating func finish(_ turn: inout Turn, through revision: Int64) throws {
        try journal?.finish(&turn, through: revision, unixMilliseconds: unixMilliseconds, at: now)
    }
}

extension MemberCore {
    package var recording: ChangeRecording {
        get { applier.recording }
        _modify { yield &applier.recording }
    }
}
