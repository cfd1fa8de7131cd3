import Automata
import Lifecycle

/// Servers that run `BootstrapAgreement` over a network that loses, delays and partitions messages.
///
/// A cluster forms as `Founding` forms it: when all servers of one set are running, have committed to that set, and
/// belong to no cluster.
struct BootstrapWorld {
    enum Shape: CaseIterable { case all, others, first }

    struct Server {
        let candidate: JoinCandidate
        var listed: [String]
        var expected: Int
        /// Nil while the server is down.
        var agreement: BootstrapAgreement?
        /// Counts the starts, because a response reaches only the process that asked.
        var life = 0
        // On disk:
        var commitment: [JoinCandidate]?
        var cluster: Int?
    }

    private struct Message {
        let asker: Int
        let life: Int
        let target: Int
        let askedAt: Instant
        var arrival: Instant
        var answer: BootstrapAgreement.Answer?
    }

    var servers: [Server]
    var lossPercent = 0
    var longestDelayMilliseconds = 50
    /// Messages pass only between servers on the same side.
    var sides: [Int]
    private(set) var clusters: [[JoinCandidate]] = []
    private var now = Instant.zero + .seconds(1)
    private var messages: [Message] = []
    private var randomState: UInt64

    init(seed: UInt64, count: Int, expected: Int, shape: Shape) {
        randomState = seed
        sides = Array(repeating: 0, count: count)
        servers = (0..<count).map { index in
            let listed =
                switch shape {
                case .all: Array(0..<count)
                case .others: (0..<count).filter { $0 != index }
                case .first: [0]
                }
            return Server(
                candidate: JoinCandidate(name: "s\(index)", peerURLs: ["\(index)"]),
                listed: listed.map { "\($0)" }, expected: expected)
        }
    }

    /// SplitMix64.
    mutating func draw(_ bound: Int) -> Int {
        randomState &+= 0x9E37_79B9_7F4A_7C15
        var mixed = (randomState ^ randomState >> 30) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
        return Int((mixed ^ mixed >> 31) % UInt64(bound))
    }

    mutating func start(_ index: Int) {
        let server = servers[index]
        servers[index].life += 1
        servers[index].agreement = BootstrapAgreement(
            own: .init(candidate: server.candidate, token: 0, expected: server.expected),
            listed: server.listed,
            at: now)
    }

    mutating func startStopped() {
        for index in servers.indices where servers[index].agreement == nil { start(index) }
    }

    mutating func wipe(_ index: Int) {
        (servers[index].commitment, servers[index].cluster) = (nil, nil)
        start(index)
    }

    mutating func run(rounds: Int) {
        for _ in 0..<rounds {
            now = now + .milliseconds(500)
            let due = messages.filter { $0.arrival <= now }
            messages.removeAll { $0.arrival <= now }
            for message in due { deliver(message) }
            for index in servers.indices where isSearching(index) { act(index) }
            form()
        }
    }

    private func isSearching(_ index: Int) -> Bool {
        servers[index].agreement != nil && servers[index].commitment == nil && servers[index].cluster == nil
    }

    private mutating func act(_ index: Int) {
        servers[index].agreement!.expire(at: now)
        if case .commit(let members) = servers[index].agreement!.decision(at: now) {
            servers[index].commitment = members
            return
        }
        for address in servers[index].agreement!.addresses {
            send(
                Message(
                    asker: index, life: servers[index].life, target: Int(address)!, askedAt: now, arrival: now
                ))
        }
    }

    private mutating func send(_ message: Message) {
        guard sides[message.asker] == sides[message.target], draw(100) >= lossPercent else { return }
        var message = message
        message.arrival = now + .milliseconds(UInt64(draw(longestDelayMilliseconds)))
        messages.append(message)
    }

    private mutating func deliver(_ message: Message) {
        let (asker, target) = (message.asker, message.target)
        if let answer = message.answer {
            guard isSearching(asker), servers[asker].life == message.life else { return }
            if answer == .running, let cluster = servers[target].cluster { servers[asker].cluster = cluster }
            servers[asker].agreement!.receive(answer, from: "\(target)", askedAt: message.askedAt)
            return
        }
        guard servers[target].agreement != nil else { return }
        var response = message
        if servers[target].cluster != nil {
            response.answer = .running
        } else if let members = servers[target].commitment {
            response.answer = .committed(members)
        } else {
            servers[target].agreement!.learn(["\(asker)"], at: now)
            response.answer = .empty(servers[target].agreement!.report(at: now))
        }
        send(response)
    }

    private mutating func form() {
        for case let members? in servers.map(\.commitment) {
            let indices = members.map { Int($0.peerURLs[0])! }
            guard indices.allSatisfy({ servers[$0].commitment == members && servers[$0].agreement != nil })
            else {
                continue
            }
            let known = indices.compactMap { servers[$0].cluster }.first
            if known == nil { clusters.append(members) }
            for index in indices { servers[index].cluster = known ?? clusters.count - 1 }
        }
    }
}
