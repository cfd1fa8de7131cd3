import Automata
import Member
import Paxos
import Replica

/// One machine of a `JoinScenario`: its flags, its data directory and the cores of its running process.
final class JoinServer: CustomStringConvertible {
    /// What a formation message or a join request must name to be meant for a cluster. Like the server's cluster ID, it
    /// depends only on the initial peer URLs and the token.
    struct ClusterID: Equatable {
        let urls: [String]
        let token: UInt64
    }

    struct Directory {
        let disk: DiskID
        let createdAt: Instant
        /// Set by a commitment or by an admission.
        var identity: (cluster: ClusterID, member: ProcessID)?
        var initialMembers: [JoinCandidate] = []
        /// Set once the formation is durable.
        var cluster: ModelCluster?
        /// The member has found that its cluster is a second one, and does not start again.
        var isSuperseded: Bool = false
    }

    /// What the process loses when it stops.
    struct Process {
        let startedAt: Instant
        /// Nil once the server has an identity.
        var agreement: BootstrapAgreement?
        var bootstrapGuard: BootstrapGuard?
        var formerCluster: UInt64?
        var founding: Founding?
        var listed: [String] = []
        var hasListedOthers: Bool = false
        var foundCluster: ClusterID?
        var isWritingFormation: Bool = false
        /// The answers "no formation here" that have arrived.
        var emptyAnswers: [(disk: DiskID, sentAt: Instant, receivedAt: Instant)] = []
        var servingSince: Instant?
    }

    var flags: BootstrapAgreement.Report
    var directory: Directory
    var process: Process?
    /// Counts the stops, so that timers and responses do not reach a later process.
    var life: Int = 0
    /// Servers on different sides of a network partition cannot reach each other.
    var side: Int = 0
    var hasLeft: Bool = false
    var wasWiped: Bool = false
    /// The server has no `--join`, and its initial cluster is itself.
    var startsAlone: Bool = false

    init(_ flags: BootstrapAgreement.Report, _ directory: Directory) {
        self.flags = flags
        self.directory = directory
    }

    var url: String { flags.candidate.peerURLs[0] }
    var address: MembershipRules.Address {
        MembershipRules.Address(host: url, isSecure: url.hasPrefix("https"))
    }
    var id: ProcessID? { directory.identity?.member }
    var description: String { flags.candidate.description }

    /// The cluster in which the server is running.
    var cluster: ModelCluster? { process == nil ? nil : directory.cluster }

    var hasVote: Bool { id.map { cluster?.disks[$0] == directory.disk } ?? false }

    func stop() {
        process = nil
        life += 1
    }
}

/// A cluster that has formed. Its replication is taken for granted: a change takes effect at once if there is a leader.
final class ModelCluster {
    let formation: Formation
    let formedAt: Instant
    /// Made by `--force-new-cluster`.
    var isForced: Bool = false
    var members: [Roster.Entry]
    /// The disk with which each voter votes.
    var disks: [ProcessID: DiskID] = [:]

    init(_ formation: Formation, members: [Roster.Entry], at now: Instant) {
        formedAt = now
        self.formation = formation
        self.members = members
        for founder: Configuration.MemberDisk in formation.founders { disks[founder.process] = founder.disk }
    }
}
