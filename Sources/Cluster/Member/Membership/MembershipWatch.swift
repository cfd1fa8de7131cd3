import Automata
import Coordination
import Paxos
import Replica

/// Decides how a process comes into its cluster, which processes it keeps links to, and when it has been
/// removed. It also says when an operator is to hear of missing members and lost votes.
///
/// ```
///   start, timer, formation ► Founding ─► send, record ─► recorded ─► begin
///   membersChanged, roster ─────────────► publish, link
///   beat without a leader ──────────────► askForRoster ─► roster
///   retired, or a roster without it ────► endAsRemoved
/// ```
///
/// The server's replica thread and the simulator's host both run it beside the `MemberCore`, which it reads
/// and never changes.
package struct MembershipWatch: Sendable {
    package struct Settings: Sendable {
        var clusterID: UInt64
        /// The members of the first start, which give addresses to those that have published none.
        var firstMembers: [Roster.Entry]
        var electionTimeout: TimeSpan

        package init(clusterID: UInt64, firstMembers: [Roster.Entry], electionTimeout: TimeSpan) {
            (self.clusterID, self.firstMembers, self.electionTimeout) = (
                clusterID, firstMembers, electionTimeout
            )
        }
    }

    package enum Input: Sendable {
        case start
        /// Every 100 ms.
        case beat
        /// The next round of questions about the formation is due.
        case timerFired
        case formation(FormationMessage, from: ProcessID)
        /// The formation of `Output.record` is durable.
        case recorded
        /// The member's outputs of these names.
        case membersChanged, retired
        /// The answer to `Output.askForRoster`.
        case roster(Roster)
    }

    package enum Output: Equatable, Sendable {
        case send(FormationMessage, to: ProcessID)
        case setTimer(after: ClosedRange<TimeSpan>)
        case record(Formation)
        /// The member is to be told that the cluster is formed.
        case begin(Formation, isFounder: Bool)
        /// The members for clients, and the roster for processes that ask.
        case publish([ServiceMember], Roster)
        /// The processes that this one knows. It keeps links to them once the cluster is formed.
        case link([Roster.Entry], isFormed: Bool)
        /// The host asks any linked process.
        case askForRoster
        case report(Report)
        case endAsRemoved
    }

    package enum Report: Hashable, Sendable {
        /// The cluster forms once these first members are there.
        case waitsFor([ProcessID])
        case lostOwnVote
        case lostVote(of: ProcessID)
    }

    /// A process that has left the configuration, and the time until which it keeps its link.
    struct Leaver: Sendable {
        let entry: Roster.Entry
        let until: Instant
    }

    /// Clients that have asked for a member's removal hear the answer within this time.
    private static let farewell = TimeSpan.milliseconds(200)

    let settings: Settings
    package private(set) var founding: Founding
    /// The latest roster from another process, asked for while this one knew no leader.
    var reportedRoster = Roster()
    /// The members at the last change.
    var membersBefore: [Roster.Entry] = []
    var leavers: [Leaver] = []
    var leaderlessSince: Instant?
    var askedForRosterAt = Instant.zero
    private var removedAt: Instant?
    private var reportedMissing: (members: [ProcessID], at: Instant)
    private var reportedLostVotesAt: Instant?

    package init(_ settings: Settings, founding: Founding, at now: Instant) {
        (self.settings, self.founding, reportedMissing) = (settings, founding, ([], now))
    }

    var process: ProcessID { founding.settings.process }
    /// The formation, once it is durable.
    var formation: Formation? { founding.isRecording ? nil : founding.formation }

    package mutating func step(
        _ input: Input, of member: borrowing MemberCore, at now: Instant, into outputs: inout [Output]
    ) {
        switch input {
        case .start: found(.start, at: now, &outputs)
        case .formation(let message, let sender): found(.received(message, from: sender), at: now, &outputs)
        case .timerFired: found(.timerFired, at: now, &outputs)
        case .recorded: found(.recorded, at: now, &outputs)
        case .membersChanged: follow(member, at: now, &outputs)
        case .retired: removedAt = removedAt ?? now
        case .roster(let roster): onRoster(roster, member, at: now, &outputs)
        case .beat:
            if founding.formation == nil { reportMissing(at: now, &outputs) }
            reportLostVotes(member, at: now, &outputs)
            if let removedAt, removedAt + Self.farewell < now { outputs.append(.endAsRemoved) }
            lookForOthers(member, at: now, &outputs)
        }
    }

    private mutating func found(_ input: Founding.Input, at now: Instant, _ outputs: inout [Output]) {
        var wanted: [Founding.Output] = []
        founding.step(input, at: now, into: &wanted)
        for output in wanted {
            switch output {
            case .send(let message, let receiver): outputs.append(.send(message, to: receiver))
            case .setTimer(let range): outputs.append(.setTimer(after: range))
            case .record(let formation): outputs.append(.record(formation))
            case .begin(let formation):
                outputs.append(
                    .begin(formation, isFounder: formation.isFounder(process, founding.settings.disk)))
            }
        }
    }

    /// Once a second while the list changes, and every ten seconds.
    private mutating func reportMissing(at now: Instant, _ outputs: inout [Output]) {
        let missing = founding.missing
        let pause = TimeSpan.seconds(missing == reportedMissing.members ? 10 : 1)
        guard founding.settings.isNew, !missing.isEmpty, reportedMissing.at + pause < now else { return }
        reportedMissing = (missing, now)
        outputs.append(.report(.waitsFor(missing)))
    }

    /// Once a minute, because an operator does not read the log at the moment when a vote is lost.
    private mutating func reportLostVotes(
        _ member: borrowing MemberCore, at now: Instant, _ outputs: inout [Output]
    ) {
        guard reportedLostVotesAt.map({ $0 + .seconds(60) < now }) ?? true else { return }
        let others = member.replica.votersWithoutVote
        guard member.replica.hasLostItsVote || !others.isEmpty else { return }
        reportedLostVotesAt = now
        if member.replica.hasLostItsVote { outputs.append(.report(.lostOwnVote)) }
        for (other, _) in others { outputs.append(.report(.lostVote(of: other))) }
    }
}
