import Automata
import Coordination
import Member
import Paxos
import Simulation

/// Holds what the log makes of the catalog's sessions and locks against what their clients were promised, by the time of the whole
/// run. It knows nothing of the clock by which the catalog counts.
struct CatalogJudge {
    struct Session {
        /// For how long a renewal must keep it: twice the TTL for which a server would choose its span.
        let span: TimeSpan
        let delay: TimeSpan
        /// The checks with which it ends.
        let checks: [ConsulState.ID]
        var heard: Heard
    }

    /// When a client was heard last, as the log has it; and by how much clocks had leapt by then.
    struct Heard {
        let at: Instant
        let jumped: TimeSpan
    }

    /// Of one slot.
    struct Application {
        let slot: Slot
        let command: CatalogCommand
        let outcome: CatalogOutcome?
        let before: CatalogView
        let after: CatalogView
        let now: Instant
        let jumped: TimeSpan
    }

    /// What clients can see of it.
    struct CatalogView {
        let sessions: Set<UniqueID>
        let locks: [[UInt8]: ConsulState.Versioned<ConsulState.Key>]

        init(_ state: ConsulState) {
            sessions = Set(state.sessions.keys)
            locks = state.keys.filter { $0.key.starts(with: CatalogClients.prefix) }
        }
    }

    private let clockSkewPPM: UInt64
    private(set) var sessions: [UniqueID: Session] = [:]
    /// For how long each check is well without a word.
    private var checks: [ConsulState.ID: (span: TimeSpan, heard: Heard)] = [:]
    /// The highest number that anybody got for a lock.
    private var numbers: [[UInt8]: UInt64] = [:]
    /// Before that nobody may have it.
    private var delays: [[UInt8]: (until: Instant, jumped: TimeSpan)] = [:]
    private(set) var points: [MemberPoint: Int] = [:]

    init(clockSkewPPM: UInt64) { self.clockSkewPPM = clockSkewPPM }

    private func least(_ span: TimeSpan) -> TimeSpan {
        let lost = span.nanoseconds / 1_000_000 * clockSkewPPM
        return TimeSpan(nanoseconds: span.nanoseconds - min(lost, span.nanoseconds))
    }

    mutating func onApplied(_ application: Application) throws(Violation) {
        let heard = Heard(at: application.now, jumped: application.jumped)
        switch (application.command, application.outcome) {
        case (.register(let registration), .done?):
            for check in registration.checks {
                checks[ConsulState.ID(check.id, on: registration.node.name)] = (
                    .milliseconds(check.span), heard
                )
            }
        case (.updateCheck(let node, let check, _, _), .done?):
            checks[ConsulState.ID(check, on: node)]?.heard = heard
        case (.createSession(let id, let session), .session?):
            let ttl: UInt64 = session.span - min(session.span, CatalogSession.span(forTTLMilliseconds: 0))
            sessions[id] = Session(
                span: .milliseconds(2 * ttl), delay: session.lockDelay,
                checks: ConsulState.Session(session).checks.map { ConsulState.ID($0, on: session.node) },
                heard: heard)
        case (.renewSession(let id), .session?): sessions[id]?.heard = heard
        case (.key(.put(let key, _, _, _), let fence?), .done?):
            guard fence >= numbers[key, default: 0] else {
                throw Violation(
                    .session,
                    "who held a lock as \(fence) writes in \(application.slot), and \(numbers[key]!) has it")
            }
        default: break
        }
        try judgeLocks(application)
        try judgeEnds(application)
    }

    private mutating func judgeLocks(_ application: Application) throws(Violation) {
        for (key, lock) in application.after.locks {
            let before = application.before.locks[key]
            guard lock.value.lockIndex >= numbers[key, default: 0] else {
                throw Violation(
                    .session, "the number of a lock falls to \(lock.value.lockIndex) in \(application.slot)")
            }
            guard let holder = lock.value.session, holder != before?.value.session else { continue }
            let isFree = before?.value.session == nil || before?.created != lock.created
            guard isFree, lock.value.lockIndex > numbers[key, default: 0] else {
                throw Violation(
                    .session, "\(holder) has a lock in \(application.slot) that somebody else holds")
            }
            if let delay = delays[key] {
                let leapt = TimeSpan(nanoseconds: application.jumped.nanoseconds - delay.jumped.nanoseconds)
                guard application.now + leapt >= delay.until else {
                    throw Violation(
                        .session,
                        "a lock is had in \(application.slot), \(delay.until.since(application.now)) early")
                }
                points[.delayPassed, default: 0] += 1
            }
            delays[key] = nil
            numbers[key] = lock.value.lockIndex
        }
    }

    private func has(_ span: TimeSpan, passedSince heard: Heard, at application: Application) -> Bool {
        let leapt = TimeSpan(nanoseconds: application.jumped.nanoseconds - heard.jumped.nanoseconds)
        return application.now + leapt >= heard.at + least(span)
    }

    private mutating func judgeEnds(_ application: Application) throws(Violation) {
        for (id, session) in sessions where !application.after.sessions.contains(id) {
            sessions[id] = nil
            switch application.command {
            case .tellTime:
                let isOver =
                    has(session.span, passedSince: session.heard, at: application)
                    || session.checks.contains { name in
                        checks[name].map { has($0.span, passedSince: $0.heard, at: application) } ?? true
                    }
                guard isOver else {
                    throw Violation(
                        .session,
                        "\(id) ends in \(application.slot), \(application.now.since(session.heard.at)) after its client was heard"
                    )
                }
                points[.catalogSessionExpired, default: 0] += 1
            // `ConsulChecker` knows which sessions the other commands end.
            default: break
            }
            for (key, lock) in application.before.locks
            where lock.value.session == id && session.delay > .zero {
                delays[key] = (application.now + least(session.delay), application.jumped)
            }
        }
    }
}

extension MemberJudge {
    /// The slot was the last one that is applied.
    mutating func judgeCatalog(
        _ entry: Entry, _ outcome: (any SpaceOutcome)?, _ changes: [Change], at now: Instant
    )
        throws(Violation)
    {
        guard case .payload(_, let payload) = entry,
            let (command, version) = try? EntryPayload.withCommand(
                in: payload,
                { bytes, version, space in
                    space == .catalog ? (try CatalogCommand(decoding: bytes, version: version), version) : nil
                })
        else { return }
        do {
            let before: ConsulState = consul.model.state
            try consul.onApplied(
                .init(
                    command: command, isBulkDeletion: version == BulkTreeDeletion.currentVersion,
                    outcome: outcome as? CatalogOutcome, stores: stores, changes: changes)
            )
            // The checker has just compared the model's state with the store.
            let views = [before, consul.model.state].map { CatalogJudge.CatalogView($0) }
            try catalog.onApplied(
                .init(
                    slot: last, command: command, outcome: outcome as? CatalogOutcome, before: views[0],
                    after: views[1], now: now, jumped: jumped))
        } catch let violation as Violation { throw violation } catch {
            throw Violation(.state, "the catalog cannot be read in \(last): \(error)")
        }
    }
}
