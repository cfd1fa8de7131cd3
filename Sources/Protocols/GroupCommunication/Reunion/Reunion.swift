import Automata

/// Brings the processes of one name into one group, whatever has happened to them: it says where to ask,
/// which members to join, and when to found a group.
///
/// ```
///                 another's group goes on                 taken in
///    seeking ───────────────────────────────▶ joining ─────────────▶ going ◀──▶ waiting
///      │ ▲                                       ▲                     │           │
///      │ └─ excluded, or it is not admitted      └─ another group stays ┘           │
///      └─────── no group can go on, and it is the best to found one ◀──────────────┘
/// ```
///
/// The host asks in rounds, for as long as the process lives: `addresses`, then `consider` with what it has
/// found. Views within one lineage are safe by consensus (`GroupMember`). Founding is safe only as far as
/// silence can be told from absence, so two groups may come to be; then the members of one find the other and
/// join it (`MergeRule`).
package struct Reunion<Address: Hashable & Sendable>: Hashable, Sendable {
    /// The host's next step. Each but `stay` ends the membership that the process has or asks for, and it
    /// takes a new name.
    package enum Step: Hashable, Sendable {
        case stay
        case join([ProcessID], Lineage)
        /// With the state that it keeps, and a view of this number.
        case found(Lineage, view: UInt64)
        /// The members that it has asked admit no process any more.
        case withdraw
        /// The process at that address has the name that this one wants.
        case giveUp(Address)
    }

    /// How long a member must see another group go on before it yields: a process that has stood still
    /// believes for a moment that its group goes on.
    static var rivalPatience: TimeSpan { .seconds(2) }
    static var joiningPatience: TimeSpan { .seconds(3) }

    package internal(set) var own: Standing
    /// The last view's other members. The host keeps them as it learns who is where.
    package var seats: [Seat<Address>] = []
    /// Why the last round founded no group: these are to answer first, or to found it themselves.
    package internal(set) var awaited: [Address] = []
    let rule: MergeRule
    package var creation = CreationRule.majority
    /// Since when it seeks or waits; while it joins, when its contacts last went on.
    var since: Instant
    private var book = AddressBook<Address>()
    private var contacts: [ProcessID] = []
    private var rival: Rival?
    /// Another process has told of a process with this one's name, which has not been asked yet.
    private var suspectsNamesake = false
    /// Whether the last round found so many processes that frequent rounds would slow down their admission.
    private var isCrowded = false

    private struct Rival: Hashable, Sendable {
        let lineage: Lineage?
        let since: Instant
    }

    package init(_ process: ProcessID, name: String, rule: MergeRule, at now: Instant) {
        own = Standing(process, name: name)
        self.rule = rule
        since = now
    }

    // MARK: What happens to the process

    /// It is no member any more, and has this name from now on.
    package mutating func seek(as process: ProcessID, at now: Instant) {
        (own.process, own.stage, own.lineage, own.hasState) = (process, .seeking, nil, false)
        (since, rival) = (now, nil)
    }

    /// It has carried out `Step.join`, under this name.
    package mutating func joins(
        _ contacts: [ProcessID], _ lineage: Lineage, as process: ProcessID, at now: Instant
    ) {
        seek(as: process, at: now)
        (own.stage, own.lineage, self.contacts) = (.joining, lineage, contacts)
    }

    package mutating func installed(_ view: View) {
        (own.view, own.isImpatient, awaited) = (view, false, [])
        if own.stage != .leaving { own.stage = .going }
    }

    package mutating func waits(_ waits: Bool, at now: Instant) {
        guard own.stage == (waits ? .going : .waiting) else { return }
        (own.stage, own.isImpatient, since, awaited) = (waits ? .waiting : .going, false, now, [])
    }

    package mutating func leaves() { own.stage = .leaving }

    package mutating func has(_ kept: KeptState?, isCurrent: Bool, precedence: UInt64) {
        (own.kept, own.hasState, own.precedence) = (kept, isCurrent, precedence)
    }

    /// The application says that the silent members are gone. The survivor with the latest state founds the
    /// group.
    package mutating func goOn() { own.isImpatient = own.stage != .going }

    /// That process has asked who is here: it may know this group, and this group not its own.
    package mutating func wasAsked(by process: ProcessID, at address: Address, _ now: Instant) {
        book.note(process, at: address, isDue: true, now)
    }

    /// A process that was asked knows that one.
    package mutating func heard(of seat: Seat<Address>, _ now: Instant) {
        guard own.stage != .going, let address = seat.address, !book.knows(address) else { return }
        book.note(seat.process, at: address, isDue: true, now)
        if own.view == nil, !own.name.isEmpty, seat.name == own.name { suspectsNamesake = true }
    }

    // MARK: Rounds

    /// Between the end of one round and the next.
    package var pause: ClosedRange<TimeSpan> {
        own.stage == .going && rival == nil || own.stage == .joining && isCrowded
            ? .seconds(1) ... .seconds(2) : .milliseconds(150) ... .milliseconds(250)
    }

    /// The addresses of the next round: none in a group that has all its seeds and has lost no member.
    package mutating func addresses(seeds: [Address], at now: Instant) -> [Address] {
        suspectsNamesake = false
        guard own.stage == .going else {
            return book.next(always: seeds + seats.compactMap(\.address), sparing: nil, now)
        }
        for seat in seats {
            if let address = seat.address { book.note(seat.process, at: address, isDue: false, now) }
        }
        return book.next(always: seeds, sparing: own.view?.members, now)
    }

    /// - Parameters:
    ///   - seeds: in their order, each with the addresses that it stands for.
    ///   - today: nanoseconds of the calendar.
    package mutating func consider(
        _ findings: [Finding<Address>], seeds: [[Address]], at now: Instant, today: UInt64
    ) -> Step {
        for finding in findings { book.note(finding, now) }
        let round = Round(findings, seeds: seeds, for: own.process)
        isCrowded = round.others.count > 8 || round.others.contains { $0.view?.members.count ?? 0 > 8 }
        if own.stage == .seeking { own.listing = round.listing }
        let open = round.others.filter(\.isOpen)
        let best = open.min { rule.prefers($0, to: $1) }
        let join = best?.lineage.map { lineage in
            nameHolder(in: lineage, round).map(Step.giveUp)
                ?? Step.join(open.filter { $0.lineage == lineage }.map(\.process).sorted(), lineage)
        }
        let ofOwn = open.filter { $0.lineage == own.lineage }
        switch own.stage {
        case .leaving: return .stay
        case .joining:
            if let holder = nameHolder(in: own.lineage, round) { return .giveUp(holder) }
            if ofOwn.contains(where: { contacts.contains($0.process) }) {
                since = now
                return .stay
            }
            let areGone = !round.others.contains { contacts.contains($0.process) }
            if let join, areGone, best?.lineage != own.lineage {
                return outweigh(round, best, at: now, today: today) ?? join
            }
            return now.since(since) >= Self.joiningPatience * (isCrowded ? 3 : 1) ? .withdraw : .stay
        case .going, .waiting:
            if let join, ofOwn.contains(where: hasGoneOn) { return join }
            let isRival = best.map { other in
                other.lineage != own.lineage
                    && (own.stage == .waiting && ofOwn.isEmpty || rule.prefers(other, to: own))
            }
            if hasSeenForLong(isRival == true ? best : nil, at: now), let join {
                return outweigh(round, best, at: now, today: today) ?? join
            }
            if own.stage == .going { return .stay }
        case .seeking:
            if let namesake = namesake(in: round) { return .giveUp(namesake) }
            if suspectsNamesake { return .stay }
            if let join { return outweigh(round, best, at: now, today: today) ?? join }
        }
        return foundIfDue(round, at: now, today: today)
    }

    /// Whether that member is in a later view of the same lineage, without this process.
    private func hasGoneOn(_ other: Standing) -> Bool {
        guard let theirs = other.view, let ours = own.view else { return false }
        return theirs.number > ours.number && !theirs.contains(own.process)
    }

    private mutating func hasSeenForLong(_ other: Standing?, at now: Instant) -> Bool {
        if other?.lineage != rival?.lineage { rival = other.map { Rival(lineage: $0.lineage, since: now) } }
        return rival.map { now.since($0.since) >= Self.rivalPatience } ?? false
    }

    /// A running member of that lineage that has this process's name, because it has replaced this process or was
    /// admitted first. A process that was paused in an earlier view does not count.
    private func nameHolder(in lineage: Lineage?, _ round: Round<Address>) -> Address? {
        guard !own.name.isEmpty else { return nil }
        let members = round.others.filter { $0.stage == .going && $0.lineage == lineage }
        let ownView = own.kept?.lineage == lineage ? own.kept?.view ?? 0 : 0
        let latest = members.reduce(ownView) { max($0, $1.view?.number ?? 0) }
        return members.first { $0.name == own.name && $0.view?.number == latest }.flatMap(round.address)
    }

    /// When two processes want one name, the one keeps it that has been a member, or asked to join first.
    private func namesake(in round: Round<Address>) -> Address? {
        guard own.view == nil, !own.name.isEmpty else { return nil }
        let other = round.others.first {
            $0.name == own.name && ($0.view != nil || $0.stage != .seeking || $0.process < own.process)
        }
        return other.flatMap(round.address)
    }
}

/// The findings of one round.
struct Round<Address: Hashable & Sendable> {
    let findings: [Finding<Address>]
    /// One for each address of a seed. A seed that stands for no address is silent.
    let ofSeeds: [Finding<Address>.Result]
    /// Each once, and without those who leave.
    let others: [Standing]
    let listing: Standing.Listing
    let absentSeeds: [Address]

    init(_ findings: [Finding<Address>], seeds: [[Address]], for process: ProcessID) {
        self.findings = findings
        let bySeed = seeds.map { addresses in findings.filter { addresses.contains($0.address) } }
        ofSeeds = bySeed.flatMap { $0.isEmpty ? [.silent] : $0.map(\.result) }
        absentSeeds = bySeed.joined().filter { !$0.isAnswer }.map(\.address)
        listing =
            bySeed.first?.map(\.result) == [.itself]
            ? .first : ofSeeds.contains(.itself) ? .listed : .unlisted
        var others: [Standing] = []
        for other in findings.compactMap(\.standing)
        where other.stage != .leaving && other.process != process
            && !others.contains(where: { $0.process == other.process })
        {
            others.append(other)
        }
        self.others = others
    }

    func address(of other: Standing) -> Address? {
        findings.first { $0.standing?.process == other.process }?.address
    }
}
