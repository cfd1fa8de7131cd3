import Automata
import ChubbyProtocol
import ClientSessions
import Simulation

/// One client of the cell in a run: the production's session and cache, under an application that reads and writes two files,
/// contends for a lock, writes under its sequencer and keeps an ephemeral file.
struct CellClient {
    /// A call until it has an answer. It is sent again, with its number, as the library does.
    struct Call {
        let method: CellMethod
        var request: CellRequest
        let path: CellPath
        /// Of the attempt that is under way.
        var attempt: (id: UInt64, since: Instant, ticket: CachingSession.ReadTicket?, floor: Int64)?
        /// The version of `CellACLChecker` when the first attempt was sent.
        var aclVersion: Int?
    }

    static let files = ["a", "b"].map { CellPath.root.child(named: $0) }
    static let lock = CellPath.root.child(named: "lock")

    var session: CachingSession
    let slownessPPM: UInt64
    let profile: CellProfile
    var notices: CellNoticeChecker = CellNoticeChecker()
    /// The application makes no new call until then.
    var pausedUntil: Instant = .zero
    /// Where its stream and its calls go.
    var connection: (process: ProcessID, link: UInt64)?
    /// Nothing passes its connection until then, nor does its application run if it `standsStill`.
    var heldUntil = Instant.zero
    var standsStill = false
    var call: Call?
    var handles: [CellPath: [UInt8]] = [:]
    /// The rights that each handle was opened with.
    var rights: [CellPath: HandleRights] = [:]
    /// Of the lock that it had last. It writes under it also when it has given the lock up.
    var sequencer = ""
    var holdsLock = false
    /// Its ephemeral file, and the last epoch in which it has used the handle.
    var ephemeral: (path: CellPath, usedIn: UInt64)?
    var hasWrittenCalmly = false
    var isClosed = false
    private var lastNumber: UInt64 = 0

    init(_ plan: CellPlan, _ random: inout SeededRandom) {
        var settings = CachingSession.Settings()
        (settings.grace, settings.patience) = (plan.grace, TimeSpan(nanoseconds: plan.lease.nanoseconds / 3))
        profile = CellProfile(plan, &random)
        settings.principal = profile.principal
        session = CachingSession(settings)
        slownessPPM = random.below(plan.slownessPPM + 1)
    }

    var isOver: Bool { session.lease?.state == .expired }

    func clock(_ now: Instant) -> Instant {
        Instant(nanoseconds: now.nanoseconds - now.nanoseconds / 1_000_000 * slownessPPM)
    }

    /// What the application does next; nil where the cache has the answer.
    mutating func nextCall(
        _ plan: CellPlan, mustWrite: Bool, isCalm: Bool, _ judge: CellJudge, _ random: inout SeededRandom,
        at now: Instant
    ) -> Call? {
        let (file, draw) = (random.element(Self.files), mustWrite ? 0 : random.below(100))
        lastNumber += 1
        var request = CellRequest()
        request.number = lastNumber
        if !mustWrite, profile.mayIdle { return idleCall(request, plan, &random, at: now) }
        let guardedPPM: UInt64 = plan.hasACLs ? 500_000 : plan.hasIdleClients ? 100_000 : 0
        if !mustWrite, !judge.hasLockDelay, isCalm || random.chance(guardedPPM) {
            return guardedCall(request, plan, judge.acls, &random)
        }
        func on(_ path: CellPath, _ method: CellMethod, isEphemeral: Bool = false) -> Call {
            if let handle = handles[path] {
                request.handle = handle
                return Call(method: method, request: request, path: path)
            }
            (request.path, request.creation, request.handleNumber) = (
                path.name(in: "local"), .ifAbsent, lastNumber
            )
            (request.rights, request.isEphemeral) = (HandleRights(reads: true, writes: true), isEphemeral)
            (request.lockDelayMillis, request.sequencer) = (plan.lockDelay.nanoseconds / 1_000_000, "")
            return Call(method: .open, request: request, path: path)
        }
        // A lock-delay is tested only if somebody asks for the lock while it runs.
        if !mustWrite, judge.hasLockDelay, !holdsLock { return on(Self.lock, .acquire) }
        switch draw {
        case ..<20:
            request.contents = Array("\(session.caller.session).\(lastNumber)".utf8)
            if !mustWrite, holdsLock || random.chance(300_000) { request.sequencer = sequencer }
            return on(file, .setContents)
        case ..<33:
            request.isShared = random.chance(200_000)
            return on(Self.lock, holdsLock ? .release : random.chance(200_000) ? .acquire : .tryAcquire)
        case ..<40:
            let own = CellPath.root.child(named: "e\(session.caller.session)")
            return on(own, random.coin() ? .getStat : .close, isEphemeral: true)
        default:
            return session.cached(.node(file), at: clock(now))?.contents != nil
                ? nil : on(file, .getContentsAndStat)
        }
    }
}
