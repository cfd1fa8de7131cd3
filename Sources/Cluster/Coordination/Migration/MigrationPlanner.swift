import Automata

/// Decides what the follower of a migration does next. Its host performs one action at a time and reports the outcome.
///
/// Both sides never accept writes at once, and no acknowledged write is lost, because of three rules:
///
/// 1. The source is fenced only while the record says `fencing`, under that attempt's number.
/// 2. The target finishes only after the source has stopped under that attempt and everything has been copied since.
/// 3. A fence is lifted only after the record has left that attempt, so that no follower can finish it any more.
///
/// After any failure the follower makes a new claim, which invalidates its own commands that are still in doubt.
package struct MigrationPlanner: Sendable {
    package enum Action: Hashable, Sendable {
        case wait
        case claim(problem: String)
        /// Copies what has arrived. It is `done` if the target has just been up to date.
        case follow
        case verify
        /// It is `done` if the source can be fenced. It changes nothing there.
        case prepare
        /// It is `done` once the source provably takes no more writes.
        case fence(attempt: UInt64)
        /// Copies everything that is left.
        case drain
        /// Lifts the fences up to this attempt. The last release also ends whatever else the source keeps for the target.
        case release(attempt: UInt64, isLast: Bool)
        /// Keeps up with what a fenced source can still change after the cutover.
        case watchSource
        case propose(MigrationCommand.Action, MigrationResult)
    }

    package enum Outcome: Hashable, Sendable {
        case done
        /// With what the follower waits for.
        case pending(String)
        case compared(MigrationResult)
        /// The request cannot succeed.
        case refused(String)
        case failed(String)
    }

    /// What is known within one phase of one request.
    private struct Progress: Sendable {
        var request: UInt64 = 0
        var phase: MigrationRecord.Phase = .loading
        var comparison: MigrationResult?
        var isCaughtUp: Bool = false
        var isPrepared: Bool = false
        var refusal: String?
        var isStopped: Bool = false
        var isDrained: Bool = false
        var isReleased: Bool = false
        /// A forced cutover tries each of its steps once.
        var forcedSteps: Int = 0
        var waitingSince: Instant?
        var obstacle: String = ""
        var nextRelease: Instant = .zero
    }

    /// A fence request can be delayed in the network and take effect after its release, so releases are repeated.
    private static let releaseInterval: TimeSpan = .seconds(10)

    private var progress = Progress()
    /// Nil while the follower has a claim.
    private var problem: String? = ""

    package init() {}

    /// Whether the source has provably stopped, and all of its writes have been copied.
    package var hasAllWrites: Bool { progress.isStopped && progress.isDrained }

    package mutating func next(_ record: MigrationRecord, at now: Instant) -> Action {
        guard record.needsFollower else { return .wait }
        if let problem { return .claim(problem: problem) }
        if progress.request != record.request.number || progress.phase != record.phase {
            progress = Progress(request: record.request.number, phase: record.phase)
        }
        if let reason: String = progress.refusal, !record.request.isForced {
            return propose(.conclude, MigrationResult(isSuccess: false, reason))
        }
        switch record.phase {
        case .loading, .following:
            let isDue: Bool = record.attempt > 0 && now >= progress.nextRelease
            return isDue ? .release(attempt: record.attempt, isLast: false) : .follow
        case .verifying: return nextWhileVerifying(record.request, at: now)
        case .fencing: return nextWhileFencing(record, at: now)
        case .aborted:
            return progress.isReleased
                ? .propose(.noteReleased, MigrationResult()) : .release(attempt: record.attempt, isLast: true)
        case .finished: return .watchSource
        }
    }

    private func nextWhileVerifying(_ request: MigrationRequest, at now: Instant) -> Action {
        if let comparison: MigrationResult = progress.comparison {
            guard comparison.isSuccess, request.isCutover else { return propose(.conclude, comparison) }
            if progress.isPrepared { return propose(.beginFence, comparison) }
        }
        return timeout(of: request, at: now)
            ?? (progress.comparison == nil ? .verify : progress.isCaughtUp ? .prepare : .follow)
    }

    private mutating func nextWhileFencing(_ record: MigrationRecord, at now: Instant) -> Action {
        if progress.isStopped, progress.isDrained {
            let caveat: String = record.request.isForced ? ", but they were not verified" : ""
            let text: String = "the source has stopped, and all of its writes have arrived" + caveat
            return propose(.finish, MigrationResult(isSuccess: true, text))
        }
        guard record.request.isForced else {
            if progress.waitingSince == nil { progress.waitingSince = now }
            if progress.isStopped { return .drain }
            return timeout(of: record.request, at: now) ?? .fence(attempt: record.attempt)
        }
        progress.forcedSteps += 1
        if progress.forcedSteps <= 2 {
            return progress.forcedSteps == 1 ? .fence(attempt: record.attempt) : .drain
        }
        let warning: String =
            "the source may have later writes, and may still accept more (\(progress.obstacle))"
        return propose(.finish, MigrationResult(isSuccess: true, warning))
    }

    private func timeout(of request: MigrationRequest, at now: Instant) -> Action? {
        guard let since: Instant = progress.waitingSince, now >= since + .seconds(request.timeoutSeconds)
        else {
            return nil
        }
        return propose(
            .conclude,
            MigrationResult(
                isSuccess: false, "timed out: \(progress.obstacle)"))
    }

    private func propose(_ action: MigrationCommand.Action, _ result: MigrationResult) -> Action {
        var result: MigrationResult = result
        result.request = progress.request
        return .propose(action, result)
    }

    package mutating func onOutcome(_ outcome: Outcome, of action: Action, at now: Instant) {
        switch (outcome, action) {
        case (.failed(let reason), _):
            (problem, progress.isStopped, progress.isDrained) = (reason, false, false)
            (progress.isCaughtUp, progress.isPrepared) = (false, false)
            if case .release = action { progress.nextRelease = now + .seconds(1) }
            note(obstacle: reason, at: now)
        case (.pending(let reason), _):
            progress.isCaughtUp = false
            note(obstacle: reason, at: now)
        case (.refused(let reason), _): (progress.refusal, progress.obstacle) = (reason, reason)
        case (.compared(let result), _): (progress.comparison, progress.waitingSince) = (result, nil)
        case (.done, .claim): problem = nil
        case (.done, .follow): progress.isCaughtUp = true
        case (.done, .prepare): progress.isPrepared = true
        case (.done, .fence): progress.isStopped = true
        case (.done, .drain): progress.isDrained = true
        case (.done, .release):
            (progress.isReleased, progress.nextRelease) = (true, now + Self.releaseInterval)
        case (.done, _): break
        }
    }

    private mutating func note(obstacle: String, at now: Instant) {
        progress.obstacle = obstacle
        if progress.waitingSince == nil { progress.waitingSince = now }
    }
}
