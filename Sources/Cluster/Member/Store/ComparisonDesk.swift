import Automata
import Coordination
import Paxos

/// When members compare their stores, and what follows from what they find; see `ComparisonCommand`.
///
/// The simulator holds members against the same digest, so each of its runs with comparisons also looks for a
/// member that is put out of service without cause.
struct ComparisonDesk: Sendable {
    /// Nil: only when somebody asks for it.
    private let interval: TimeSpan?
    private var isAskedAtStart: Bool
    /// When the last one began, or was asked for.
    private var last: Instant
    /// That of the command which asked for it.
    private var slot = Slot.zero
    private var found: [(member: ProcessID, digest: StoreDigest)] = []
    /// Alarms that followed from this comparison and were raised. Who lowers one has decided: it comes again only by another.
    private var raised: [Alarm] = []
    private var lastAlarm = Instant.zero

    init(every interval: TimeSpan?, atStart: Bool, now: Instant) {
        self.interval = interval
        isAskedAtStart = atStart
        last = now
    }

    /// Whether this member is to ask for a comparison; it asks once.
    mutating func isDue(at now: Instant, isLeading: Bool) -> Bool {
        guard isAskedAtStart || isLeading && interval.map({ last + $0 <= now }) ?? false else { return false }
        isAskedAtStart = false
        last = now
        return true
    }

    mutating func begin(at slot: Slot, now: Instant) {
        (self.slot, last) = (slot, now)
        found = []
        raised = []
    }

    mutating func note(_ digest: StoreDigest, at slot: Slot, of member: ProcessID) {
        if slot == self.slot, self.digest(of: member) == nil { found.append((member, digest)) }
    }

    private func digest(of member: ProcessID) -> StoreDigest? { found.first { $0.member == member }?.digest }

    /// What most voters hold is what counts. Where no digest is that of most although all have said theirs, nobody can
    /// say who is right.
    func alarms(in configuration: Configuration) -> [Alarm] {
        let voters = configuration.voters
        let digests = voters.compactMap { digest(of: $0) }
        guard
            let common = digests.first(where: { digest in
                digests.count { $0 == digest } > voters.count / 2
            })
        else { return digests.count == voters.count ? [Alarm(member: 0, kind: .corrupt)] : [] }
        return (voters + configuration.learners).filter { digest(of: $0) ?? common != common }
            .map { Alarm(member: $0.rawValue, kind: .divergent) }
    }

    /// What is still to be raised, where these alarms are.
    mutating func missingAlarms(in configuration: Configuration, beside present: [Alarm]) -> [Alarm] {
        let alarms = alarms(in: configuration)
        raised += alarms.filter { present.contains($0) && !raised.contains($0) }
        return alarms.filter { !raised.contains($0) }
    }

    /// An alarm is raised by a proposal, and not again while that may be under way.
    mutating func alarmIsDue(at now: Instant) -> Bool {
        guard lastAlarm == .zero || lastAlarm + .seconds(2) < now else { return false }
        lastAlarm = now
        return true
    }
}

// Comparing the members' stores.
extension MemberCore {
    mutating func follow(
        _ commands: [ComparisonCommand], at slot: Slot, _ outputs: inout [MemberOutput]
    ) {
        for command in commands {
            switch command {
            case .compare:
                comparison.begin(at: slot, now: now)
                outputs.append(.takeDigest(at: slot))
            case .found(let digest, let slot, let member):
                comparison.note(digest, at: Slot(slot), of: ProcessID(member))
            }
        }
    }

    mutating func onDigest(_ digest: StoreDigest, at slot: Slot) {
        propose(ComparisonCommand.found(digest, at: slot.rawValue, by: me.rawValue), .compare)
    }

    mutating func compareStores(_ outputs: inout [MemberOutput]) {
        guard leader != nil, !isStopping else { return }
        let others = (replica.configuration.voters + replica.configuration.learners).filter { $0 != me }
        guard !others.isEmpty,
            vocabulary.isUnderstood(
                version: ComparisonCommand.currentVersion, of: ComparisonCommand.space, by: others)
        else { return }
        if comparison.isDue(at: now, isLeading: isLeading) { propose(ComparisonCommand.compare, .compare) }
        let present = applier.ledger.alarms
        // Also whoever does not lead remembers, as it may lead next.
        let missing = comparison.missingAlarms(in: replica.configuration, beside: present)
        guard isLeading else { return }
        let idle = present.filter {
            $0.kind == .divergent && !replica.configuration.isMember(ProcessID($0.member))
        }
        guard !(missing.isEmpty && idle.isEmpty), comparison.alarmIsDue(at: now) else { return }
        for alarm in missing {
            outputs.append(
                .report(.raisesDivergent(alarm.kind == .divergent ? ProcessID(alarm.member) : nil)))
            propose(LedgerCommand.setAlarm(alarm, raised: true), .raiseAlarm)
        }
        // Whoever held something else was removed.
        for alarm in idle { propose(LedgerCommand.setAlarm(alarm, raised: false), .raiseAlarm) }
    }

    /// Whoever holds something else than most serves nobody, and does not vote: what has changed its store may have changed
    /// its log.
    mutating func endIfDivergent(_ outputs: inout [MemberOutput]) {
        guard !isStopping, applier.ledger.alarms.contains(Alarm(member: me.rawValue, kind: .divergent)) else {
            return
        }
        outputs.append(.fail(.divergent))
    }
}
