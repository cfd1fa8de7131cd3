/// A rule that the line `without: RULE` switches off.
enum ProtocolRule: String, CaseIterable, Sendable {
    case prepareCheck = "prepare-check"
    case acceptCheck = "accept-check"
    case promiseOnAccept = "promise-on-accept"
    case valueAdoption = "value-adoption"
    case highestBallot = "highest-ballot"
    case sameBallot = "same-ballot"
    case majority
    case durablePromise = "durable-promise"
    case durableValue = "durable-value"
    case durableState = "durable-state"
    case fifoChannels = "fifo-channels"
    case markerFirst = "marker-first"
    case channelRecording = "channel-recording"
    case sequenceCheck = "sequence-check"
    case dependencyCheck = "dependency-check"

    init(_ setting: Setting) throws {
        guard let rule = ProtocolRule(rawValue: setting.words.joined(separator: "-").lowercased()) else {
            throw RunError(setting.line, "name one of these rules: \(Self.allCases.map(\.rawValue).listed)")
        }
        self = rule
    }

    var topic: Topic {
        switch self {
        case .fifoChannels, .markerFirst, .channelRecording: .snapshot
        case .sequenceCheck, .dependencyCheck: .causal
        default: .paxos
        }
    }

    var assumption: String {
        let effect: String =
            switch self {
            case .prepareCheck: "an acceptor promises every ballot, even if that lowers its promise"
            case .acceptCheck: "an acceptor accepts every proposal, whatever it has promised"
            case .promiseOnAccept: "accepting a ballot does not raise an acceptor's promise"
            case .valueAdoption: "a proposer uses its own value, whatever the promises report"
            case .highestBallot:
                "a proposer may use any reported value, and by default uses that of the lowest ballot"
            case .sameBallot: "a value counts as chosen once a quorum holds it, even from different ballots"
            case .majority: "quorums need not intersect"
            case .durablePromise: "an acceptor that restarts forgets its promise"
            case .durableValue: "an acceptor that restarts forgets what it has accepted"
            case .durableState: "an acceptor that restarts forgets everything"
            case .fifoChannels: "messages and markers may overtake each other"
            case .markerFirst: "a process may send messages between recording its state and sending a marker"
            case .channelRecording: "every channel is recorded as empty"
            case .sequenceCheck: "a multicast need not be the next from its sender to be delivered"
            case .dependencyCheck: "a receiver checks only the sender's entry of a timestamp"
            }
        return "The rule \(rawValue) is switched off: \(effect)."
    }

    /// The lines from which the search starts if the text has no events.
    func start(for text: RunText) -> String {
        switch topic {
        case .snapshot: "P1: balance 100; snapshot; send $20 to P2\nP2: balance 100; send $5 to P1"
        case .causal: text[.processes] == nil ? "processes: P1, P2, P3" : ""
        default: text[.acceptors] == nil ? "acceptors: A, B, C" : ""
        }
    }
}
