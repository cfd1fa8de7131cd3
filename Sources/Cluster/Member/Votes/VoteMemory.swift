import Automata
import Paxos
import Replica

/// Keeps a member that has forgotten votes out of every quorum, and notices members whose logs have forked.
///
/// Each member remembers a *mark* for each disk of its peers: the highest position that the disk has reported. A disk can
/// be reverted, and so can a whole machine with its memory, which the process cannot see. It does lose its connections,
/// so every new connection begins a *check*:
///
/// ```
///   member                                peer
///     │ new challenge, your mark is m ────▶│   the peer compares m with what it has told this member
///     │◀──────────────── the challenge back│   it accounts for m, and the member's own marks are in the same report
/// ```
///
/// Invariants:
/// 1. A mark holds only durable votes, and never moves back. A witness that crashes or is reverted has lower marks, which
///    accuse nobody.
/// 2. No vote passes between two members from the time that a connection between them is made until the check ends.
/// 3. A member accounts for a mark only with the position at which it started, or with one that it has told that peer.
///    It tells a higher one only after it has heard from the peer, so votes after a revert cannot hide the revert.
/// 4. A member that cannot account for a mark never uses its disk ID again. It continues like one that has lost its disk,
///    and the others carry on.
/// 5. A starting voter exchanges no votes at all while the unchecked voters could form a quorum with it. It cannot tell a
///    restart from a rollback, so it waits for only an election timeout, unless it knows that its directory is a copy.
/// 6. Only different chosen entries are a conflict. A conflict spreads to every member and is never cleared, and a member
///    that knows one takes no further part.
package struct VoteMemory: Sendable {
    enum Finding: Hashable, Sendable {
        case wentBack
        case conflict(LogConflict)
    }

    private struct Contact: Sendable {
        let process: ProcessID
        /// Changes with every connection.
        var nonce: UInt64
        var isChecked: Bool = false
        /// From its latest report.
        var heard: (disk: DiskID?, challenge: UInt64)?
        /// The highest position that this run has released for it.
        var told = VotePosition()
        var sent: VoteReport?
        var sentAt: Instant = .zero

        /// It depends on the peer's disk, so that a response proves that the peer has seen the mark of the right one.
        var challenge: UInt64 { nonce ^ (heard?.disk?.rawValue ?? 0) }
    }

    /// An unchanged report is sent again after this time, because it may have been lost.
    private static let repeatInterval: TimeSpan = .seconds(1)

    /// The host stores it from time to time, and soon after it has got a conflict.
    package private(set) var record: VoteRecord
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
        own = OwnVotes(recovered)
        record = stored ?? VoteRecord()
        isUnconfirmedCopy = isCopy && recovered.hasVoters(besides: settings.process)
        if isUnconfirmedCopy { recovered.doubtLastWrites() }
        // Forgotten runs may have used the next start numbers, and a leader would drop what repeats them.
        if isUnconfirmedCopy || recovered.configuration.disk(of: settings.process) != settings.disk {
            recovered.skipIncarnations(upTo: settings.incarnationFloor)
        }
    }

    // MARK: This member's log

    mutating func note(_ written: ReplicaRecord) { own.note(written) }
    mutating func onDurable(upTo record: RecordNumber) { own.onDurable(upTo: record.rawValue) }
    mutating func noteChosen(_ entries: [Entry], from first: Slot) {
        record.landmarks.note(entries, from: first)
    }

    // MARK: Who takes part

    /// Whether this member exchanges Paxos messages with anybody.
    var takesPart: Bool { !isWaiting && !hasGoneBack && record.conflict == nil }

    /// Whether votes may pass between this member and the peer.
    mutating func admits(_ process: ProcessID) -> Bool {
        let index: Int = contact(process)
        return takesPart && contacts[index].isChecked
    }

    /// Either side may have been reverted since the last connection.
    mutating func onConnected(_ process: ProcessID) {
        let index: Int = contact(process)
        contacts[index].nonce &+= 1
        contacts[index].isChecked = false
    }

    /// The other voters that are unchecked, while this member waits for them. Several copies can also be unable to elect a
    /// leader without them, because each may have lost votes.
    func awaited(by replica: Replica) -> [ProcessID] {
        guard isWaiting || isUnconfirmedCopy && replica.leader == nil else { return [] }
        let me: ProcessID = replica.settings.process
        return replica.configuration.voters.filter { voter in
            voter != me && !contacts.contains { $0.process == voter && $0.isChecked }
        }
    }

    /// Ends the wait of invariant 5, and confirms a copy, when that is due.
    mutating func advance(_ replica: Replica, at now: Instant) {
        let start: Instant = startedAt ?? now
        startedAt = start
        if !replica.isRepairingLog { own.dropLostVotes(chosenUpTo: replica.chosenUpTo) }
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

    /// The voters may have changed since the directory was copied, so invariant 5 is checked again for each configuration.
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
        let finding: Finding? = record.conflict == nil ? examine(report, from: contacts[index], replica) : nil
        switch finding {
        case .wentBack?: hasGoneBack = true
        case .conflict(let conflict)?: record.conflict = conflict
        case nil: break
        }
        guard !hasGoneBack else { return (finding, false) }
        contacts[index].heard = (report.disk, report.challenge)
        if report.response == contacts[index].challenge { contacts[index].isChecked = true }
        if contacts[index].isChecked { contacts[index].told = own.durable }
        if let position: VotePosition = report.position {
            record.remember(
                VoteMark(disk: report.disk, run: report.challenge, position: position), of: sender)
        }
        return (finding, report.wantsReply || !contacts[index].isChecked)
    }

    private func examine(_ report: VoteReport, from sender: Contact, _ replica: Replica) -> Finding? {
        if let conflict: LogConflict = report.conflict, case .differentEntries = conflict {
            return .conflict(conflict)
        }
        let me: ProcessID = replica.settings.process
        for landmark: Landmark in report.landmarks.all {
            let logged: Landmark? = replica.chosenEntry(at: landmark.slot).map {
                Landmark($0, at: landmark.slot)
            }
            guard logged.map({ $0 != landmark }) ?? record.landmarks.contradict(landmark) else { continue }
            return .conflict(.differentEntries(landmark.slot, me, sender.process))
        }
        // Nobody could restore the vote of the only voter. If it has lost a chosen entry, the landmarks show that.
        guard let mark: VoteMark = report.remembered, mark.disk == disk, replica.configuration.voters != [me]
        else { return nil }
        return max(own.atStart, sender.told) < mark.position ? .wentBack : nil
    }

    mutating func report(to process: ProcessID, at now: Instant) -> VoteReport {
        let index: Int = contact(process)
        let report: VoteReport = self.report(to: contacts[index])
        (contacts[index].sent, contacts[index].sentAt) = (report, now)
        return report
    }

    /// The peers that are unchecked, or have not heard the latest.
    mutating func receiversDue(_ replica: Replica, at now: Instant) -> [ProcessID] {
        guard !hasGoneBack else { return [] }
        let configuration: Configuration = replica.configuration
        let me: ProcessID = replica.settings.process
        for member: ProcessID in configuration.voters + configuration.learners where member != me {
            _ = contact(member)
        }
        return contacts.filter {
            !$0.isChecked
                || configuration.isMember($0.process)
                    && ($0.sentAt + Self.repeatInterval <= now || $0.sent != report(to: $0))
        }.map(\.process)
    }

    private func report(to contact: Contact) -> VoteReport {
        VoteReport(
            disk: disk, challenge: contact.challenge, position: contact.isChecked ? contact.told : nil,
            response: contact.heard?.challenge,
            remembered: contact.heard.flatMap { record.mark(of: contact.process, on: $0.disk) },
            wantsReply: !contact.isChecked || contact.told < own.durable, landmarks: record.landmarks,
            conflict: record.conflict)
    }

    private mutating func contact(_ process: ProcessID) -> Int {
        if let index: Int = contacts.firstIndex(where: { $0.process == process }) { return index }
        contacts.append(Contact(process: process, nonce: run))
        return contacts.count - 1
    }
}
