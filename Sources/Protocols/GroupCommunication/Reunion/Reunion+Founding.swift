import Automata

// MARK: Who founds a group, and when

extension Reunion {
    /// How long the first of the seeds waits for the other seeds.
    static var firstPatience: TimeSpan { .seconds(2) }
    /// How long another seed waits for the first.
    static var othersPatience: TimeSpan { .seconds(4) }
    /// How long a survivor waits for silent seeds that were no members, and for members in another view.
    static var strangersPatience: TimeSpan { .seconds(10) }

    /// Where no group is open to this process. Only one of those that answer founds, so they need no
    /// agreement.
    mutating func foundIfDue(_ round: Round<Address>, at now: Instant, today: UInt64) -> Step {
        // A joining process has seen a group go on a moment ago, unless it is the one that waits here.
        let busy = round.others.filter {
            $0.stage == .going || $0.stage == .joining && $0.lineage != own.lineage
        }
        let ahead = busy + round.others.filter { Self.foundsSooner($0, than: own) }
        awaited = own.view == nil ? round.absentSeeds : absentSeats(round).compactMap(\.address)
        guard ahead.isEmpty else {
            // One round without their answer is no reason to begin with nothing.
            if own.view == nil { since = now }
            if awaited.isEmpty { awaited = ahead.prefix(1).compactMap(round.address) }
            return .stay
        }
        let isTold = own.isImpatient || round.others.contains(where: \.isImpatient)
        let isDue = own.view == nil ? mayBegin(round, at: now) : hasEnded(round, at: now)
        let isOverdue: Bool = creation == .always && now.since(since) >= Self.firstPatience
        return isTold || isDue || isOverdue ? founding(today: today) : .stay
    }

    /// Where a survivor meets a group that was founded later, in ignorance of it, and has less in its state:
    /// it founds its own again, and the other yields to that. Silent members are no reason to wait, because the
    /// new group only takes the place of one that exists.
    func outweigh(_ round: Round<Address>, _ other: Standing?, at now: Instant, today: UInt64) -> Step? {
        guard own.stage != .going, let other, let kept = own.kept, let theirs = other.kept,
            kept.lineage.origin < theirs.lineage.origin || !other.hasHistory,
            kept.multicasts > theirs.multicasts,
            !round.others.contains(where: { Self.foundsSooner($0, than: own) }),
            case .found(let lineage, let number) = founding(today: today)
        else { return nil }
        var anew = own
        (anew.lineage, anew.view) = (lineage, View(number: number, members: [own.process]))
        return rule.prefers(anew, to: other) ? .found(lineage, view: number) : nil
    }

    package func founding(today: UInt64) -> Step {
        let former = own.kept?.lineage
        let lineage = Lineage(
            origin: former?.origin ?? today, generation: former.map { $0.generation + 1 } ?? 0,
            founder: own.process)
        return .found(lineage, view: (own.view?.number ?? 0) + 1)
    }

    /// The latest state of the oldest group that has a history first; then who has been a member, the first of the seeds, and
    /// the lesser name.
    private static func foundsSooner(_ one: Standing, than other: Standing) -> Bool {
        func rank(_ standing: Standing) -> [UInt64] {
            let state = standing.kept.map {
                [
                    $0.multicasts > 0 ? 2 : 1, ~$0.lineage.origin, $0.lineage.generation,
                    ~$0.lineage.founder.rawValue, $0.view,
                    $0.multicasts,
                ]
            }
            return (state ?? [0])
                + [standing.view?.number ?? 0, UInt64(standing.listing.rawValue), ~standing.process.rawValue]
        }
        return rank(other).lexicographicallyPrecedes(rank(one))
    }

    /// For a process that has never been a member: whether there seems to be no group at its seeds.
    private func mayBegin(_ round: Round<Address>, at now: Instant) -> Bool {
        let waited = now.since(since)
        let there = round.ofSeeds.count { $0 != .nobody && $0 != .silent }
        if there == round.ofSeeds.count { return own.listing == .first || waited >= Self.othersPatience }
        let isSafe: Bool = 2 * there > round.ofSeeds.count || !round.ofSeeds.contains(.silent)
        switch own.listing {
        case .first: return (isSafe || creation == .firstSeed) && waited >= Self.firstPatience
        case .listed: return isSafe && waited >= Self.othersPatience
        case .unlisted: return false
        }
    }

    /// For a survivor: whether the last view that it knows can have no successor that goes on.
    ///
    /// A majority of it is not enough. Those who have started again have forgotten what they decided, and a
    /// member that is silent may have gone on with them, and then alone. So each member must answer, itself
    /// or the process that has its address or its name now, or its machine must refuse the connection.
    private func hasEnded(_ round: Round<Address>, at now: Instant) -> Bool {
        guard let view = own.view else { return false }
        let absent = absentSeats(round)
        let areGone = absent.allSatisfy { seat in
            round.findings.contains { $0.address == seat.address && $0.result == .nobody }
        }
        let quorums = view.configuration
        let answering = view.members.filter { member in !absent.contains { $0.process == member } }
        // A member that has missed this view never learns of it if all its peers of the view before are gone.
        let isPatient = now.since(since) < Self.strangersPatience
        let unchanged = view.members.filter { member in
            member == own.process
                || round.others.contains { $0.process == member && (isPatient || $0.view == view) }
        }
        // Where enough are still there under their names they will go on by themselves.
        let mayRecover = own.stage == .waiting && quorums.isPhase1Quorum(unchanged)
        return areGone && quorums.isPhase1Quorum(answering) && !mayRecover
            && (!round.ofSeeds.contains(.silent) || now.since(since) >= Self.strangersPatience)
    }

    private func absentSeats(_ round: Round<Address>) -> [Seat<Address>] {
        seats.filter { seat in
            !round.findings.contains { $0.address == seat.address && $0.isAnswer }
                && !round.others.contains {
                    $0.process == seat.process || !seat.name.isEmpty && $0.name == seat.name
                }
        }
    }
}
