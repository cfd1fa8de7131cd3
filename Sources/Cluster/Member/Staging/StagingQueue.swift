import Automata
import Coordination

/// The commands of this member that wait for staging. None of them has been proposed.
///
/// The clients' commands of one API leave in the order of their arrival, whether they are large or not. Otherwise a command
/// that its client has given up could undo what that client writes next. Expiries have no client, and hold up no command
/// while they wait.
struct StagingQueue: Sendable {
    enum Source: Sendable {
        case client(ClientToken)
        case expiry(LeaseID)
    }

    struct Request: Sendable {
        let payload: Payload
        let source: Source
        let isLarge: Bool
        let begun: Instant
        /// The API whose order it keeps; nil for an expiry.
        let account: SpaceID?

        init(_ payload: Payload, from source: Source, isLarge: Bool, at now: Instant) {
            (self.payload, self.source, self.isLarge, begun) = (payload, source, isLarge, now)
            account = if case .client = source { try? Ledger.account(of: payload) } else { nil }
        }

        var client: ClientToken? { if case .client(let client) = source { client } else { nil } }
    }

    /// The large command whose turn has come.
    private(set) var current: Request?
    /// The number of the proposal that has announced `current`.
    var announcement: UInt64?
    /// The others, by their `account`. No list is empty.
    private var lists: [[Request]] = []
    /// Both include `current`.
    private(set) var count: Int = 0
    private(set) var bytes: Int = 0

    func isExpiring(_ lease: LeaseID) -> Bool {
        ((lists.first { $0[0].account == nil } ?? []) + [current].compactMap(\.self)).contains {
            if case .expiry(lease) = $0.source { true } else { false }
        }
    }

    /// Whether a client's command of this API is waiting.
    func holds(_ account: SpaceID) -> Bool {
        current?.account == account || lists.contains { $0[0].account == account }
    }

    mutating func add(_ request: Request) {
        (count, bytes) = (count + 1, bytes + request.payload.count)
        if let index: Int = lists.firstIndex(where: { $0[0].account == request.account }) {
            lists[index].append(request)
        } else {
            lists.append([request])
        }
    }

    /// Makes the oldest large command that waits for no other the `current` one, unless there is one.
    mutating func chooseCurrent() -> Request? {
        guard current == nil,
            let index: Int = lists.indices.filter({ lists[$0][0].isLarge })
                .min(by: { lists[$0][0].begun < lists[$1][0].begun })
        else { return current }
        current = lists[index].removeFirst()
        lists.removeAll(where: \.isEmpty)
        return current
    }

    mutating func takeCurrent() -> Request? {
        announcement = nil
        return noteTaken([current.take()].compactMap(\.self)).first
    }

    /// Takes the small commands that wait for no large one, oldest first.
    ///
    /// - Parameter held: the API whose writes would conflict with the staged command.
    mutating func takeReady(except held: SpaceID?) -> [Request] {
        var taken: [Request] = []
        for index: Int in lists.indices {
            if let account: SpaceID = lists[index][0].account, account == held || account == current?.account
            {
                continue
            }
            let ready: Int = lists[index].prefix { !$0.isLarge }.count
            taken += lists[index][..<ready]
            lists[index].removeFirst(ready)
        }
        return noteTaken(taken)
    }

    /// Leaves `current`, which the members may be preparing.
    mutating func take(where isWanted: (Request) -> Bool) -> [Request] {
        let taken: [Request] = lists.flatMap { $0.filter(isWanted) }
        guard !taken.isEmpty else { return [] }
        for index: Int in lists.indices { lists[index].removeAll(where: isWanted) }
        return noteTaken(taken)
    }

    mutating func takeAll() -> [Request] {
        defer { self = StagingQueue() }
        return [current].compactMap(\.self) + lists.joined()
    }

    private mutating func noteTaken(_ taken: [Request]) -> [Request] {
        lists.removeAll(where: \.isEmpty)
        count -= taken.count
        bytes -= taken.reduce(0) { $0 + $1.payload.count }
        return taken
    }
}
