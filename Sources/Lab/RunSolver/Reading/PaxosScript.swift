import Automata
import Paxos

/// The lines of a Paxos run with their names resolved. They happen in the order in which they are typed.
struct PaxosScript {
    enum Kind: String {
        case prepare, promise, accept, accepted, nack
    }

    struct Line {
        let statement: Statement
        let process: Int
        /// The kind of message that the line receives.
        var received: Kind?
        var ballot: Ballot = .none
        var value: String?
        /// The receivers of a request, or the senders of what the line receives.
        var peers: [Int] = []
    }

    let names: [String]
    let acceptors: [Int]
    let text: RunText
    let rules: PaxosRules
    let faults: [MessageFault]
    let latency: PaxosLatency?
    let assumptions: [String]
    /// The values that the run names.
    private(set) var values: [String] = []
    private(set) var lines: [Line] = []
    /// The names of the ballots in ascending order. A ballot's round is its position, counted from 1.
    private var ballots: [String] = []

    /// Ballots are ordered by their names alone, so all have the same owner in the cores.
    static let owner = ProcessID(1)

    func name(_ ballot: Ballot) -> String { ballot == .none ? "nothing" : ballots[Int(ballot.round) - 1] }

    /// A ballot that is `count` places above all of the run.
    func ballot(above count: Int) -> (Ballot, String) {
        let last: String = ballots.last ?? "0"
        let stem: Substring = last.prefix { !$0.isNumber }
        let name: String =
            String(last.dropFirst(stem.count).prefix(while: \.isNumber)).amount.map { "\(stem)\($0 + count)" }
            ?? "\(last).\(count)"
        return (Ballot(round: UInt64(ballots.count + count), process: Self.owner), name)
    }

    /// The lines after `index`, up to the next `---`, that receive such a message.
    func arrivals(of kind: Kind, _ ballot: Ballot, after index: Int) -> [Line] {
        lines[(index + 1)...].filter {
            $0.received == kind && $0.ballot == ballot && $0.statement.part == lines[index].statement.part
        }
    }

    /// The run as text, without its questions.
    var written: [String] { written(lines.map(\.statement)) }

    func written(_ statements: [Statement]) -> [String] {
        var result: [String] =
            ["acceptors: \(acceptors.map { names[$0].quotedIfNeeded }.listed)"]
            + text.lines(of: [.quorum, .without, .drop, .delay, .latency])
        var previous: Statement?
        for statement in statements {
            if statement.part != previous?.part ?? 0 {
                result.append("---")
                previous = nil
            }
            var event: String = statement.text
            if latency != nil, let time = statement.time { event += " at \(time.timeText)" }
            if previous?.process.isSame(as: statement.process) == true {
                result[result.count - 1] += "; \(event)"
            } else {
                result.append("\(statement.process.quotedIfNeeded): \(event)")
            }
            previous = statement
        }
        return result
    }

    init(_ text: RunText, acceptors setting: Setting) throws {
        try text.allow(
            [.acceptors, .proposers, .learners, .quorum, .explore, .without, .drop, .delay, .latency],
            in: "a Paxos run"
        )
        (self.text, faults) = (text, try MessageFault.all(in: text))
        names = text.processes
        latency = try text[.latency].map(PaxosLatency.init)
        acceptors = Set(try setting.words.map { try text.process($0, line: setting.line) }).sorted()
        let sizes: [Int] =
            text[.quorum]?.words.map { Int($0) ?? 0 } ?? [
                text.rule == .majority ? max(1, acceptors.count / 2) : acceptors.count / 2 + 1
            ]
        rules = PaxosRules(quorums: (sizes[0], sizes[sizes.count - 1]), without: text.rule)
        guard sizes.count <= 2, sizes.allSatisfy((1...acceptors.count).contains),
            text.rule == .majority || sizes[0] + sizes[sizes.count - 1] > acceptors.count
        else {
            throw RunError(
                text[.quorum]?.line,
                """
                give one quorum size, or one for each phase, from 1 to \(acceptors.count); the two phases \
                must add up to more than \(acceptors.count), so that their quorums intersect, unless you \
                add "without: majority"
                """
            )
        }
        let notation = try PaxosNotation(text)
        assumptions = notation.assumptions
        let read: [(line: Line, ballot: String?)] = try notation.statements.map { try self.read($0, text) }
        let spellings = [String: String](read.compactMap(\.ballot).map { ($0.sortKey, $0) }) { first, _ in
            first
        }
        let keys: [String] = spellings.keys.sorted()
        ballots = keys.compactMap { spellings[$0] }
        values = read.compactMap(\.line.value)
        for (var line, ballot) in read {
            if let rank = ballot.flatMap({ keys.firstIndex(of: $0.sortKey) }) {
                line.ballot = Ballot(round: UInt64(rank) + 1, process: Self.owner)
            }
            line.value = line.value.flatMap { values.first(where: $0.isSame) }
            lines.append(line)
        }
    }

    private func read(_ statement: Statement, _ text: RunText) throws -> (line: Line, ballot: String?) {
        let kind: Kind? = statement.words.first.flatMap(Kind.init(rawValue:))
        var line = Line(
            statement: statement, process: try text.process(statement.process, line: statement.line))
        var words: [String] = statement.words
        var involved: [Int] = []
        switch statement.verb {
        case .crash, .restart: try statement.require(words: 0...0, like: statement.verb.rawValue)
        case _ where statement.isReply:
            try statement.require(words: 1...3, like: "promise 7 (3, x)")
            return (line, words.first)
        case .input, .decide:
            try statement.require(words: 1...1, like: statement.verb == .input ? "wants x" : "decides x")
            line.value = words[0]
            return (line, nil)
        case .promised, .accepted:
            try statement.require(
                words: statement.verb == .promised ? 1...1 : 2...2, like: "accepted 3 x, promised 5")
            involved = [line.process]
        case .prepare, .accept:
            try statement.require(
                words: 1...(statement.verb == .prepare ? 1 : 2), to: true, like: "\(statement.verb) 5 to A, B"
            )
            line.peers = try text.receivers(of: statement) ?? acceptors
            involved = line.peers
            if text[.proposers]?.words.contains(where: statement.process.isSame) == false {
                throw statement.error("\(statement.process) is not a proposer")
            }
        case .receive where kind != nil:
            try statement.require(
                words: 2...(kind == .accept ? 3 : 2), from: true, like: "receive \(words.removeFirst()) 5")
            line.received = kind
            line.peers = try (statement.from ?? []).map { try text.process($0, line: statement.line) }
        default:
            throw statement.error(
                """
                in a Paxos run, write wants, prepare, accept, crash, restart, promised, accepted, or a \
                line like \"A: receive prepare 5\"; replies are sent automatically
                """
            )
        }
        for process in involved where !acceptors.contains(process) {
            throw statement.error("\(names[process]) is not an acceptor")
        }
        line.value = words.dropFirst().first
        return (line, words.first)
    }
}
