import Automata
import Coordination

/// The commands of this member that wait for staging. None of them has been proposed.
struct StagingQueue: Sendable {
    enum Source: Sendable {
        case client(ClientToken)
        case expiry(LeaseID)
    }

    struct Request: Sendable {
        let payload: Payload
        let source: Source
        let begun: Instant

        var client: ClientToken? { if case .client(let client) = source { client } else { nil } }
    }

    /// They are staged one after the other.
    private(set) var large: [Request] = []
    /// The number of the proposal that has announced the first of `large`.
    var announcement: UInt64?
    /// They would conflict with the staged command.
    private var held: [Request] = []
    private(set) var bytes: Int = 0

    var count: Int { large.count + held.count }

    func isExpiring(_ lease: LeaseID) -> Bool {
        large.contains { if case .expiry(lease) = $0.source { true } else { false } }
    }

    mutating func add(_ request: Request, isLarge: Bool) {
        bytes += request.payload.count
        if isLarge { large.append(request) } else { held.append(request) }
    }

    mutating func takeFirstLarge() -> Request {
        announcement = nil
        bytes -= large[0].payload.count
        return large.removeFirst()
    }

    /// Oldest first.
    mutating func takeHeld(while isWanted: (Request) -> Bool = { _ in true }) -> [Request] {
        let taken = Array(held.prefix(while: isWanted))
        held.removeFirst(taken.count)
        bytes -= taken.reduce(0) { $0 + $1.payload.count }
        return taken
    }

    mutating func takeAll() -> [Request] {
        defer { self = StagingQueue() }
        return large + held
    }
}
