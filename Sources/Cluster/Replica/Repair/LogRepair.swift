import Automata
import Paxos

/// Builds the replacement for a damaged WAL from its readable records and the gaps between them.
///
/// The replacement keeps every readable acceptance, and records a bound on the unreadable ones as `LostVotes`.
/// (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018.)
package struct LogRepair: Sendable {
    package enum Verdict: Hashable, Sendable {
        /// Replace the WAL with one that holds these records.
        case replace([ReplicaRecord])
        /// Only the last write is unreadable, nothing shows that it was fsynced, and there is no peer to ask.
        case discardLastWrite
        /// The member must not start, for this reason.
        case refuse(String)
    }

    /// Unreadable fsynced records whose slots no later record has bounded yet.
    private struct OpenGap: Sendable {
        /// The highest ballot that the records can hold, or nil until a later record shows it.
        var ballot: Ballot?
        /// An acceptance at this ballot bounds the slots, because slots ascend within one ballot.
        var continuedAt: Ballot?
    }

    /// The size of the largest frame that can hold a promise.
    private static let promiseFrameBytes: Int = 56
    /// Applied entries only help lagging peers, so no more than this is copied. It also limits each copied record.
    private static let copiedBytes: Int = 1 << 20
    private static let noOtherVoter: Verdict = .refuse("its readable data lists no other voter")

    private var state: ReplicaDurableState
    private var lost = LostVotes()
    private var openGap: OpenGap?
    private var lostRecords: Int = 0
    private var lostBytes: Int = 0
    private var hasLostFsyncedData: Bool = false
    private var isPromiseUnknown: Bool = false
    private var hasMarkers: Bool = false
    /// The last thing taken was an unreadable record that may be a promise, whose marker would come next.
    private var expectsMarker: Bool = false
    private var followsEntries: Bool = false

    /// Starts from a store that has applied every slot up to `applied`.
    package init(storedUpTo applied: Slot, _ configuration: Configuration) {
        state = ReplicaDurableState(storedUpTo: applied, configuration)
    }

    /// Takes a stretch of unreadable records. A damaged segment header is a gap of no records.
    package mutating func noteGap(records: Int, bytes: Int, wasFsynced: Bool, isLastWrite: Bool = false) {
        hasLostFsyncedData = hasLostFsyncedData || wasFsynced
        guard records > 0 else { return }
        lostRecords += records
        lostBytes += bytes
        if records > 1 || state.acceptor.promised > .none { state.removedSegments.noteLostVotes() }
        guard wasFsynced, !isLastWrite else {
            lost.includesLastWrite = true
            if expectsMarker { isPromiseUnknown = true }
            return
        }
        expectsMarker = bytes <= Self.promiseFrameBytes
        // A single record is a promise or an acceptance at the ballot promised before it, but not both.
        let isSingle: Bool = records == 1 && openGap == nil && !isPromiseUnknown
        let promised: Ballot = state.acceptor.promised
        openGap = OpenGap(
            ballot: isSingle ? promised : nil,
            continuedAt: isSingle || followsEntries && openGap == nil ? promised : nil)
        if !isSingle || !hasMarkers && bytes <= Self.promiseFrameBytes { isPromiseUnknown = true }
    }

    /// Takes the next readable record. Throws if it contradicts the earlier ones or the store.
    package mutating func absorb(_ record: ReplicaRecord) throws(ReplicaRecoveryError) {
        followsEntries = false
        expectsMarker = false
        switch record {
        case .started, .floor: try state.absorb(record)
        case .promised(let ballot): try notePromise(ballot)
        // After a gap, a slot that is marked as chosen may hold a value that a lost record had overwritten.
        case .chosen: if lostRecords == 0 { try state.absorb(record) }
        case .accepted(var acceptance):
            if acceptance.repairRole != .copied {
                try notePromise(acceptance.ballot)
                closeGap(at: acceptance)
                hasMarkers = hasMarkers || acceptance.entries.isEmpty
                followsEntries = !acceptance.entries.isEmpty
            }
            if lostRecords > 0, !acceptance.entries.isEmpty {
                acceptance.chosenUpTo = .zero
                try fillSlots(before: acceptance.first)
            }
            try state.absorb(.accepted(acceptance))
        }
    }

    private mutating func notePromise(_ ballot: Ballot) throws(ReplicaRecoveryError) {
        try state.absorb(.promised(ballot))
        isPromiseUnknown = false
        if openGap != nil, openGap!.ballot == nil { openGap!.ballot = state.acceptor.promised }
    }

    private mutating func closeGap(at acceptance: ReplicaRecord.Acceptance) {
        guard let gap: OpenGap = openGap, acceptance.entries.isEmpty || acceptance.ballot == gap.continuedAt
        else { return }
        closeGap(upTo: Slot(acceptance.first.rawValue - 1))
    }

    private mutating func closeGap(upTo slot: Slot) {
        guard let gap: OpenGap = openGap else { return }
        openGap = nil
        let ballot: Ballot = gap.ballot ?? state.acceptor.promised
        guard ballot > .none, slot > state.storedUpTo else { return }
        lost = lost.merged(with: LostVotes(ballot: ballot, upTo: slot))
    }

    /// Fills the slots of lost records, so that the entries after them can be kept.
    private mutating func fillSlots(before first: Slot) throws(ReplicaRecoveryError) {
        let from: Slot = max(state.acceptor.accepted.last, state.storedUpTo).next
        guard from < first else { return }
        // An entry takes at least one byte. More missing slots than that are not explained by the damage.
        let count: UInt64 = first.rawValue - from.rawValue
        guard count <= UInt64(lostBytes) else { return }
        try state.absorb(Self.copy([Entry](repeating: .noop, count: Int(count)), from: from, at: .none))
    }

    // MARK: The replacement

    /// Decides what to do once every record and gap has been given.
    ///
    /// - Parameter incarnationFloor: At least the number of any earlier start. It is used if the record of one may be lost.
    /// - Parameter acceptsLoss: The operator wants the readable records even if no peer can supply the others.
    package mutating func finish(process: ProcessID, incarnationFloor: UInt64, acceptsLoss: Bool = false)
        -> Verdict
    {
        guard acceptsLoss || state.hasVoters(besides: process) else {
            return hasLostFsyncedData ? Self.noOtherVoter : .discardLastWrite
        }
        guard !isPromiseUnknown else { return .refuse("its latest promise may be among the lost records") }
        closeGap(upTo: LostVotes.unbounded)
        let log: AcceptedLog = keptLog
        let chosen: Slot = max(state.chosenUpTo, log.floor)
        let all: LostVotes = lost.merged(with: state.lostVotes)
        // The member applies nothing after a lost entry. A sole voter would ask nobody for it, and would refuse the peers
        // that later entries add.
        if !acceptsLoss, state.chosenConfiguration.voters == [process], !all.isCovered(by: log, after: chosen)
        {
            return Self.noOtherVoter
        }
        let marker: ReplicaRecord = .marker(
            promised: state.acceptor.promised, last: log.last,
            role: all.isObsolete(chosenUpTo: chosen) ? nil : .pending(all))
        // Each lost record may have been a start, whose number must not be used again. It may also have skipped
        // the numbers of runs that a rolled-back disk has forgotten.
        let floor: UInt64 = state.incarnation > 0 && lostRecords == 0 ? 0 : incarnationFloor
        let incarnation: UInt64 = max(state.incarnation, floor) + UInt64(lostRecords)
        // Without its commit positions, a member that joined may be back in a configuration from before it joined. It must
        // not conclude that it was removed. If it was, its peers tell it.
        let isMember: Bool = state.isMember && (lostRecords == 0 || state.configuration.isMember(process))
        var records: [ReplicaRecord] = [
            .started(incarnation: incarnation, isMember: isMember), .promised(state.acceptor.promised),
            marker, .floor(log.floor),
        ]
        records += Self.copies(of: log)
        return .replace(records + [.chosen(upTo: chosen), marker])
    }

    /// Like `finish`, for a member that never votes with this disk ID in this cluster again, and so needs no promise.
    package mutating func finishWithoutVote(process: ProcessID, incarnationFloor: UInt64, acceptsLoss: Bool)
        -> Verdict
    {
        isPromiseUnknown = false
        return finish(process: process, incarnationFloor: incarnationFloor, acceptsLoss: acceptsLoss)
    }

    private var keptLog: AcceptedLog {
        var acceptor: Acceptor = state.recoveredAcceptor
        let appliedBytes: Int = acceptor.accepted.sizeHint(
            after: acceptor.accepted.floor, through: state.storedUpTo)
        if appliedBytes > Self.copiedBytes { acceptor.trim(upTo: state.storedUpTo) }
        return acceptor.accepted
    }

    private static func copies(of log: AcceptedLog) -> [ReplicaRecord] {
        var records: [ReplicaRecord] = []
        var first: Slot = log.floor.next
        while first <= log.last {
            let ballot: Ballot = log.ballot(at: first)
            let end: Slot = log.end(of: ballot, after: Slot(first.rawValue - 1))
            let entries: [Entry] = log.entries(from: first, through: end, bytesLimit: copiedBytes)
            records.append(copy(entries, from: first, at: ballot))
            first = first.advanced(by: entries.count)
        }
        return records
    }

    private static func copy(_ entries: [Entry], from first: Slot, at ballot: Ballot) -> ReplicaRecord {
        var acceptance: ReplicaRecord.Acceptance = .init(
            ballot: ballot, first: first, entries: entries, chosenUpTo: .zero)
        acceptance.repairRole = .copied
        return .accepted(acceptance)
    }
}
