import Automata
import GroupCommunication
import PeerLinks

/// How a process is reached, and how it reaches others.
public struct HostSettings: Sendable {
    /// Processes of other clusters are refused.
    public var cluster: String
    /// Port 0 is any that is free.
    public var listening: HostAddress
    /// What others are told to call, where that is another address: behind a translation of addresses, say.
    public var advertised: HostAddress? = nil
    /// For people; the address where there is none. No two members have the same, and a process that has a
    /// member's name is taken for that member, started again, at whatever address.
    public var name = ""
    /// With `tags`, the rest of a group member's description (`MemberProfile`): 2 KiB at most.
    public var role = ""
    public var tags: [String: String] = [:]
    /// When two groups of one name meet, the group whose member has the greatest precedence stays.
    public var precedence: UInt64 = 0
    /// Which stays where that does not decide it. The same for all.
    public var mergeRule = MergeRule.older
    /// When a process that finds no group creates one. A group with state directories has a stricter rule of its own.
    public var creationRule = CreationRule.majority
    /// Where a group member keeps the group's state, or a program's process its snapshots. Each needs a directory of its own,
    /// and either all have one or none.
    public var stateDirectory: String? = nil
    /// With a state directory: the number of members or processes, if it is not the number of seeds.
    public var expectedMembers: Int? = nil
    /// For a program with a state directory. Nil is the default schedule.
    public var snapshots: SnapshotSchedule? = nil
    /// For an application in another process. See `LastingMember.awaitsLoading` and `inherit`.
    package var awaitsLoading = false
    package var inheritedHistory: KeptState? = nil
    /// Nil for connections in the clear. The same for all: who encrypts and who does not refuse each other.
    public var encryption: HostEncryption? = nil
    /// A file in which the process writes down what it does and hears, for `synod lab view`; it goes on where it ended. Past 16 MiB
    /// it becomes `NAME.old`, in the place of the last one of that name, and begins anew.
    public var journal: String? = nil
    /// Bytes that are sent or multicast at once; more is refused where it is sent. The same for all.
    public var payloadLimit = 16 << 20
    /// What may wait on the way to one process; more is lost, as by a network, and the protocol sends it again.
    public var waitingLimit = 64 << 20
    /// Everything about waiting follows from it.
    public var times = LinkTimes(electionTimeout: .milliseconds(500))
    /// Takes a sentence when something is not as it should be: strangers that call, nonsense that arrives.
    public var notice: @Sendable (String) -> Void = { _ in }
    /// Receives a line for each view, exclusion and state transfer.
    public var log: @Sendable (String) -> Void = { _ in }
    /// Called before the events end if the process stops: another member has taken its name, or its state
    /// directory cannot be used.
    public var onFailure: @Sendable (HostError) -> Void = { _ in }

    public init(cluster: String, listening: HostAddress) {
        self.cluster = cluster
        self.listening = listening
    }

    /// Of what processes say to each other: much that is under way may have to go to one that lacks it in one piece.
    var frameLimit: Int { max(64 * payloadLimit, 1 << 20) }
    /// Of what those say who are not known yet, and of the answer.
    static let greetingLimit = 1 << 20

    /// Every member keeps what each says of itself, and passes it on in a greeting.
    private static let aboutLimit = 2 << 10

    func checkAbout() throws(GroupError) {
        let bytes = tags.reduce(role.utf8.count) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        guard bytes <= Self.aboutLimit else {
            throw GroupError(
                .invalidSettings, "role and tags have \(bytes) bytes; the limit is \(Self.aboutLimit)")
        }
    }

    /// For the terms that all members are to be told alike.
    var mergeTerms: String { mergeRule == .older ? "" : ", where the \(mergeRule) of two groups stays" }

    func check(_ payload: Payload) throws(HostError) {
        guard payload.count <= payloadLimit else {
            throw .tooLarge(payload.count, limit: payloadLimit)
        }
    }
}

/// Why a process cannot take part.
public enum HostError: Error, Hashable, Sendable, CustomStringConvertible {
    /// It has found no group, and founds none while these seeds do not answer.
    case nobodyAnswers([HostAddress])
    /// Somebody is there, and the two have nothing to say to each other, for this reason.
    case refused(HostAddress, String)
    /// Its certificate, key, authority, journal or state directory, for this reason.
    case unusableFile(String)
    /// So many bytes are to be sent at once, where at most so many may be.
    case tooLarge(Int, limit: Int)
    /// There is a group, and it did not take this process in within half a minute. `HostSettings.notice` gets the cause.
    case notTakenIn
    case hasStopped
    /// The others went on without this process; it joins them again.
    case excluded

    public var description: String {
        switch self {
        case .nobodyAnswers(let seeds):
            "cannot find or create the group: no response from \(HostAddress.list(seeds))"
        case .refused(let address, let reason): "cannot join through \(address): \(reason)"
        case .unusableFile(let reason): reason
        case .tooLarge(let count, let limit):
            "a payload of \(count) bytes exceeds the limit of \(limit) bytes"
        case .notTakenIn: "the group did not admit this process in time"
        case .hasStopped: "this process is no longer a member"
        case .excluded: "the other members excluded this process"
        }
    }
}
