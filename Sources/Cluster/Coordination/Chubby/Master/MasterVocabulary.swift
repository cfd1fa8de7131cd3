import Automata
import ChubbyProtocol

package struct MasterSettings: Sendable {
    package var member: UInt64
    /// Where clients reach this member; empty where that is not known.
    package var address = ""
    /// Becomes the cell's if this member is its first master.
    package var key: CellKey
    package var rules = CellRules()
    /// Whether the host vouches for the principal in each `KeepAlive`. Otherwise it is only a label, and passes no ACL.
    package var authenticatesPrincipals: Bool = true
    package var shortestLease = TimeSpan.seconds(12)
    /// With each so many sessions, leases grow by `shortestLease`, to five times that at most.
    package var sessionsPerStep = 15_000
    /// From so many sessions on, renewals are answered together at each tick.
    package var manySessions = 1_000
    /// After this long without a handle or a call, a session is not renewed unless it has asked to stay.
    package var idleTime = TimeSpan.seconds(60)
    /// How long clients have after a fail-over to use their handles, before ephemeral nodes without one are deleted.
    package var ephemeralWait = TimeSpan.seconds(60)
    /// A master that stands still or lacks a quorum for longer does not count that time against its sessions.
    package var stall = TimeSpan.milliseconds(1500)

    package init(member: UInt64, key: CellKey) { (self.member, self.key) = (member, key) }

    /// Long leases need fewer renewals (Burrows 2006, section 3).
    package func lease(forSessions count: Int) -> TimeSpan {
        shortestLease * UInt64(min(5, 1 + count / sessionsPerStep))
    }
}

/// The host numbers calls and links, and uses no number twice. A link is a stream or a held call that carries a session.
package enum MasterInput: Sendable {
    case called(UInt64, CellMethod, CellRequest)
    case cancelled(call: UInt64)
    /// A call of `synod admin undo`.
    case restoring(UInt64, CellRestoration)
    case keptAlive(link: UInt64, KeepAlive)
    /// Every tenth of a second. `leader` is 0 while this member knows of none.
    case ticked(leader: UInt64)
    /// The answer to `confirm`: the store now shows all that was applied anywhere before that, or this could not be made sure.
    case confirmed(Bool)
    /// The answer to `propose`; nil where nobody knows what became of the command.
    case decided(token: UInt64, CellOutcome?)

    /// What the service has answered to the command with this token, or without one to `confirm`.
    package init(_ answer: Result<ServiceAnswer, ServiceError>, to token: UInt64?) {
        switch (answer, token) {
        case (.success(.outcome(let outcome, _)), let token?):
            self = .decided(token: token, outcome as? CellOutcome)
        // The command was never proposed. A new epoch would make all clients repeat their calls at once, and overload the
        // member again.
        case (.failure(.tooManyRequests), let token?):
            self = .decided(
                token: token, .refused(CellRefusal(.unavailable, "the master has too many requests")))
        case (_, let token?): self = .decided(token: token, nil)
        case (.success, nil): self = .confirmed(true)
        case (.failure, nil): self = .confirmed(false)
        }
    }
}

package enum MasterOutput: Sendable {
    case confirm
    case propose(token: UInt64, CellCommand)
    case answer(call: UInt64, Result<CellAnswer, CellRefusal>)
    /// The host reads the listing outside its event loop, and responds to the call with the result.
    case list(call: UInt64, DirectoryListing)
    case update(link: UInt64, SessionUpdate)
    /// Ends the link, and not its session.
    case hangUp(link: UInt64, CellRefusal)
}
