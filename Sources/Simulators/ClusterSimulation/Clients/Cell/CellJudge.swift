import Automata
import ChubbyProtocol
import ClientSessions
import Coordination
import Paxos

/// Keeps its own account of the cell from the commands in the log and their outcomes, and holds log and clients against it.
///
/// Caches, and a holder's belief in its lock, are judged only while all clocks keep the bound that leases allow for. Sequencers,
/// the order of writes and what the master answers are judged whatever clocks do.
struct CellJudge {
    private struct Hold {
        let isShared: Bool
        let delay: TimeSpan
    }

    private let clockSkewPPM: UInt64
    private var epoch: UInt64 = 0
    private(set) var acls: CellACLChecker = CellACLChecker()
    /// With the number of each one's last write.
    private(set) var sessions: [UInt64: UInt64] = [:]
    /// The content generation of each file that is there.
    private(set) var generations: [CellPath: Int64] = [:]
    private var written: Set<[UInt8]> = []
    /// Of the one lock that clients contend for.
    private var holds: [HandleID: Hold] = [:]
    private var lockGeneration: Int64 = 0
    private var delayedUntil: (time: Instant, jumped: TimeSpan)?
    private(set) var points: [MemberPoint: Int] = [:]

    init(clockSkewPPM: UInt64) { self.clockSkewPPM = clockSkewPPM }

    /// Whether a holder of the lock has failed, and nobody has acquired it since.
    var hasLockDelay: Bool { delayedUntil != nil }

    // MARK: The log

    mutating func onApplied(_ command: CellCommand, _ outcome: CellOutcome, at now: Instant, jumped: TimeSpan)
        throws(Violation)
    {
        if case .refused = outcome { return }
        guard (command.epoch == epoch) == (outcome != .deposed) else {
            throw Violation(
                .session, "a command of epoch \(command.epoch) comes to \(outcome) in epoch \(epoch)")
        }
        switch (command.action, outcome) {
        case (_, .epochBegun): epoch += 1
        case (_, .sessionBegun(let id)): sessions[id] = 0
        case (.endSessions(let ids, let haveFailed), .freed):
            for id in ids { sessions[id] = nil }
            if haveFailed { points[.cellSessionExpired, default: 0] += 1 }
            for handle in holds.keys.sorted() where ids.contains(handle.session) {
                free(handle, hasFailed: haveFailed, now, jumped)
            }
        case (.release(let handle, let hasFailed), .freed): free(handle, hasFailed: hasFailed, now, jumped)
        case (.write(let write), .written(let stat)): try onWritten(write, stat, now, jumped)
        default: break
        }
    }

    private mutating func free(_ handle: HandleID, hasFailed: Bool, _ now: Instant, _ jumped: TimeSpan) {
        guard let hold = holds.removeValue(forKey: handle), hasFailed, hold.delay > .zero else { return }
        let least = hold.delay.nanoseconds - hold.delay.nanoseconds / 1_000_000 * clockSkewPPM
        delayedUntil = (now + TimeSpan(nanoseconds: least), jumped)
    }

    private mutating func onWritten(_ write: NodeWrite, _ stat: CellStat?, _ now: Instant, _ jumped: TimeSpan)
        throws(Violation)
    {
        if write.number != 0 {
            guard let last = sessions[write.session], last < write.number else {
                throw Violation(
                    .atMostOnce,
                    "write \(write.number) of session \(write.session) takes effect out of its turn")
            }
            sessions[write.session] = write.number
        }
        if let sequencer = write.sequencer, sequencer.generation != lockGeneration || holds.isEmpty {
            throw Violation(
                .session,
                "a write under \(sequencer) takes effect, and the lock is at \(lockGeneration) with \(holds.count) holders"
            )
        }
        generations[write.path] = stat?.contentGeneration
        try acls.onWritten(write, stat)
        if case .setContents(let contents, _) = write.change { written.insert(contents) }
        guard case .acquire(let number, let isShared, let delay) = write.change, let stat else { return }
        guard holds.values.allSatisfy({ isShared && $0.isShared }) else {
            throw Violation(.session, "the lock has two holders")
        }
        guard holds.isEmpty ? stat.lockGeneration > lockGeneration : stat.lockGeneration == lockGeneration
        else {
            throw Violation(
                .session,
                "lock generation \(stat.lockGeneration) follows \(lockGeneration), with \(holds.count) holders before"
            )
        }
        if let delayed = delayedUntil.take() {
            guard now + TimeSpan(nanoseconds: jumped.nanoseconds - delayed.jumped.nanoseconds) >= delayed.time
            else {
                throw Violation(
                    .session, "the lock is had \(delayed.time.since(now)) before its delay is over")
            }
            points[.cellDelayPassed, default: 0] += 1
        }
        lockGeneration = stat.lockGeneration
        holds[HandleID(session: write.session, number: number)] = Hold(
            isShared: isShared, delay: .milliseconds(delay))
    }

    // MARK: Clients

    /// - Parameter floor: the file's content generation when the call was sent.
    func judge(_ result: Result<CellAnswer, CellRefusal>, of call: CellClient.Call, floor: Int64)
        throws(Violation)
    {
        switch (call.method, result) {
        case (.getContentsAndStat, .success(let answer)) where answer.stat?.contentGeneration ?? 0 < floor:
            throw Violation(
                .linearizability,
                "a read of \(call.path) sees \(answer.stat?.contentGeneration ?? 0), and \(floor) was written before"
            )
        case (.setContents, .success) where !written.contains(call.request.contents):
            throw Violation(.durability, "a write to \(call.path) is answered and is not in the log")
        case (.setContents, .failure(let refusal))
        where refusal.kind != .expired && written.contains(call.request.contents):
            throw Violation(.atMostOnce, "a write to \(call.path) is in the log and is refused: \(refusal)")
        default: break
        }
    }

    /// What the client believes now. Returns whether it is wrong, which only clocks beyond the bound excuse.
    func judge(_ client: CellClient, _ members: MemberJudge, at now: Instant) throws(Violation) -> Bool {
        guard let mistake = mistake(of: client, at: client.clock(now)) else { return false }
        let drift = client.slownessPPM + clockSkewPPM
        guard drift > SessionLease.clockDriftPPM - 500 || members.jumped > .zero else {
            throw Violation(.session, "the client of session \(client.session.caller.session) \(mistake)")
        }
        return true
    }

    private func mistake(of client: CellClient, at time: Instant) -> String? {
        guard client.session.isSafe(at: time) else { return nil }
        guard sessions[client.session.caller.session] != nil else {
            return "takes it for safe, and it has ended with its locks"
        }
        for file in CellClient.files {
            guard let cached = client.session.cached(.node(file), at: time)?.stat?.contentGeneration else {
                continue
            }
            if cached != generations[file] {
                return "caches \(file) at \(cached), which \(generations[file] ?? 0) has replaced"
            }
        }
        for path in CellClient.guardedNodes {
            guard let cached: NodeCache.Entry = client.session.cached(.node(path), at: time) else { continue }
            if cached.stat?.contentGeneration != generations[path]
                || cached.stat?.access != acls.names(of: path)
            {
                return "caches \(path) as \(cached.stat as Any), which a write has replaced"
            }
        }
        if let (path, usedIn) = client.ephemeral, usedIn == epoch, generations[path] == nil {
            return "has \(path) open, which is gone"
        }
        return nil
    }
}

extension MemberJudge {
    /// The entry was the last one that is applied.
    mutating func judgeCell(_ entry: Entry, _ outcome: (any SpaceOutcome)?, at now: Instant) throws(Violation)
    {
        guard let outcome = outcome as? CellOutcome, case .payload(_, let payload) = entry,
            let command = try? EntryPayload.withCommand(
                in: payload, { bytes, version, _ in try CellCommand(decoding: bytes, version: version) })
        else { return }
        try cell.onApplied(command, outcome, at: now, jumped: jumped)
    }
}
