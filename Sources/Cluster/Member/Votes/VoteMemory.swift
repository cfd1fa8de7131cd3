import Automata
import Paxos
import Replica

/// Notices a member that has forgotten votes, and members whose logs have forked.
///
/// ```
///   started member                  peer
///        │ report ──────────────────▶│
///        │◀── report: your mark is m │   m is accounted for: the peer has vouched
///        │ report: my position ─────▶│   which replaces m, and follows each change
/// ```
///
/// Invariants:
/// 1. A mark holds only durable votes, so a member that keeps its WAL is never accused.
/// 2. A member exchanges no Paxos message with a peer until that peer has vouched for this run.
/// 3. A voter exchanges none at all while the voters that have not vouched could form a quorum with it. It cannot tell a
///    restart from a rollback, so it waits for only an election timeout, unless it knows that its directory is a copy.
/// 4. A member that went back never uses its disk ID again. It continues like one that has lost its disk.
/// 5. A conflict spreads to every member and is never cleared. A member that knows one takes no further part.
package struct VoteMemory: Sendable {
    enum Finding: Hashable, Sendable {
        case wentBack
        case conflict(LogConflict)
    }

    private struct Contact: Sendable {
        let process: ProcessID
        var hasVouched: Bool = false
        /// From its latest report.
        var heard: (disk: DiskID?, run: UInt64)?
        var sent: VoteReport?
        var sentAt: Instant = .zero
    }

    /// An unchanged report is sent again after this time, because it may have been lost.
    private static let repeatInterval: TimeSpan = .seconds(1)

    /// The host stores it from time to time, and soon after it has got a conflict.
    package private(set) var record: VoteRecord
    /// The host sets it when a `record` of this run is durable.
    package var isRunStored: Bool = false
    /// The directory is a copy, and the member does not know yet that it holds everything that the original did.
    package private(set) var isUnconfirmedCopy: Bool

    private let disk: DiskID?
    private let run: UInt64
    private var own: OwnVotes
    private var contacts: [Contact] = []
    private var startedAt: Instant?
    private var isWaiting: Bool = true
    private var hasGoneBack: Bool = false
    /// The copy is confirmed once this record is durable.
    private var confirmingRecord: UInt64?

    /// - Parameter run: Drawn at random for this start.
    /// - Parameter isCopy: The host knows that the data directory was copied since its last use.
    /// - Parameter recovered: From which the replica is created afterwards. A copy may lack any acceptance, so it reports
    ///   lost votes as it would after an unreadable last write.
    package init(
        stored: VoteRecord?, settings: Replica.Settings, run: UInt64, isCopy: Bool,
        recovered: inout ReplicaDurableState
    ) {
        (disk, self.run) = (settings.disk, run)
        own = OwnVotes(recovered: recovered.votePosition)
        record = stored ?? VoteRecord()
        let hasNewDisk: Bool = record.starts.last.map { $0.disk != settings.disk } ?? false
        record.starts.append(VoteMark(disk: settings.disk, run: run, position: recovered.accountedPosition))
        record.starts = Array(record.starts.suffix(VoteRecord.limit))
        isUnconfirmedCopy = isCopy && recovered.hasVoters(besides: settings.process)
        if isUnconfirmedCopy { recovered.doubtLastWrites() }
        // The forgotten runs have used the next start numbers, and a leader would drop what repeats them.
        if isUnconfirmedCopy || hasNewDisk { recovered.skipIncarnations(upTo: settings.incarnationFloor) }
    }

    // MARK: This member's log

    mutating func note(_ written: ReplicaRecord) { own.note(written) }
    mutating func onDurable(upTo record: RecordNumber) { own.onDurable(upTo: record.rawValue) }
    mutating func noteChosen(_ entries: [Entry], from first: Slot) {
        record.landmarks.note(entries, from: first)
    }

    // MARK: Who takes part

    /// Whether Paxos messages may pass between this member and the peer.
    mutating func admits(_ process: ProcessID) -> Bool {
        let index: Int = contact(process)
        return contacts[index].hasVouched && !isWaiting && !hasGoneBack && record.conflict == nil
    }

    /// The other voters that have not vouched, while this member waits for them. Several copies can also be unable
    /// to elect a leader without them, because each may have lost votes.
    func awaited(by replica: Replica) -> [ProcessID] {
        guard isWaiting || isUnconfirmedCopy && replica.leader == nil else { return [] }
        let me: ProcessID = replica.settings.process
        return replica.configuration.voters.filter { voter in
            voter != me && !contacts.contains { $0.process == voter && $0.hasVouched }
        }
    }

    /// Ends the wait of invariant 3, and confirms a copy, when that is due.
    mutating func advance(_ replica: Replica, at now: Instant) {
        let start: Instant = startedAt ?? now
        startedAt = start
        if isWaiting {
            let silent: [ProcessID] = awaited(by: replica)
            let group: [ProcessID] = (silent + [replica.settings.process]).sorted()
            let configuration: Configuration = replica.configuration
            let isQuorum: Bool = configuration.isPhase1Quorum(group) || configuration.isPhase2Quorum(group)
            let isPatient: Bool = isUnconfirmedCopy || now < start + replica.settings.electionTimeout
            isWaiting = replica.takesPart && !silent.isEmpty && isQuorum && isPatient
        }
        guard isUnconfirmedCopy, !isWaiting, !replica.isRepairingLog else { return }
        let needed: UInt64 = confirmingRecord ?? own.lastRecord
        confirmingRecord = needed
        isUnconfirmedCopy = own.durableRecord < needed
    }

    /// The voters may have changed since the directory was copied, so invariant 3 is checked again for each configuration.
    mutating func onConfigurationChanged(_ replica: Replica, at now: Instant) {
        guard isUnconfirmedCopy, replica.isRepairingLog else { return }
        isWaiting = true
        advance(replica, at: now)
    }

    // MARK: Reports

    /// Returns what the report has shown for the first time, and whether the sender needs a reply.
    mutating func receive(
        _ report: VoteReport, from sender: ProcessID, _ replica: Replica
    ) -> (finding: Finding?, needsReply: Bool) {
        guard !hasGoneBack else { return (nil, false) }
        let index: Int = contact(sender)
        contacts[index].heard = (report.disk, report.run)
        let finding: Finding? = record.conflict == nil ? examine(report, from: sender, replica) : nil
        switch finding {
        case .wentBack?: hasGoneBack = true
        case .conflict(let conflict)?: record.conflict = conflict
        case nil: break
        }
        guard !hasGoneBack else { return (finding, false) }
        if report.receiverRun == run { contacts[index].hasVouched = true }
        if let position: VotePosition = report.position {
            record.remember(VoteMark(disk: report.disk, run: report.run, position: position), of: sender)
        }
        return (finding, report.wantsReply || !contacts[index].hasVouched)
    }

    private func examine(_ report: VoteReport, from sender: ProcessID, _ replica: Replica) -> Finding? {
        if let conflict: LogConflict = report.conflict { return .conflict(conflict) }
        let me: ProcessID = replica.settings.process
        for landmark: Landmark in report.landmarks.all {
            guard let entry: Entry = replica.chosenEntry(at: landmark.slot),
                Landmark(entry, at: landmark.slot) != landmark
            else { continue }
            return .conflict(.differentEntries(landmark.slot, me, sender))
        }
        // Nobody could restore the vote of the only voter. If it has lost a chosen entry, the landmarks show that.
        guard let mark: VoteMark = report.remembered, mark.disk == disk, replica.configuration.voters != [me]
        else { return nil }
        switch own.verdict(on: mark, starts: record.starts) {
        case .intact: return nil
        case .votedAfterRollback where replica.takesPart:
            return .conflict(.votedAfterRollback(me, witness: sender))
        case .wentBack, .votedAfterRollback: return .wentBack
        }
    }

    mutating func report(to process: ProcessID, at now: Instant) -> VoteReport {
        let index: Int = contact(process)
        let report: VoteReport = self.report(to: contacts[index])
        (contacts[index].sent, contacts[index].sentAt) = (report, now)
        return report
    }

    /// The peers that have not vouched, or have not heard the latest.
    mutating func receiversDue(_ replica: Replica, at now: Instant) -> [ProcessID] {
        guard !hasGoneBack else { return [] }
        let configuration: Configuration = replica.configuration
        let me: ProcessID = replica.settings.process
        for member: ProcessID in configuration.voters + configuration.learners where member != me {
            _ = contact(member)
        }
        return contacts.filter {
            !$0.hasVouched
                || configuration.isMember($0.process)
                    && ($0.sentAt + Self.repeatInterval <= now || $0.sent != report(to: $0))
        }.map(\.process)
    }

    private func report(to contact: Contact) -> VoteReport {
        VoteReport(
            disk: disk, run: run, position: contact.hasVouched && isRunStored ? own.durable : nil,
            receiverRun: contact.heard?.run,
            remembered: contact.heard.flatMap { record.mark(of: contact.process, on: $0.disk) },
            wantsReply: !contact.hasVouched, landmarks: record.landmarks, conflict: record.conflict)
    }

    private mutating func contact(_ process: ProcessID) -> Int {
        if let index: Int = contacts.firstIndex(where: { $0.process == process }) { return index }
        contacts.append(Contact(process: process))
        return contacts.count - 1
    }
}
