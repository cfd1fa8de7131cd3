import Automata
import Coordination
import Paxos
import Replica

/// Proposals of this process that have no outcome yet, by number. Numbers are given in order and deadlines are
/// all equally far, so that the table is a queue with holes.
struct ProposalTable {
    enum Origin {
        case client(ClientToken)
        /// The server's own; whoever cares sees the outcome when it is applied.
        case own(OwnProposal)
    }

    struct Pending {
        var origin: Origin
        var payload: Payload
        /// Instead of the payload, which is empty then.
        var change: ConfigurationChange?
        var begun: Instant
        var deadline: Instant
        /// The leader that was lost while this was on the way to it or with it: it may or may not be chosen.
        var lostWith: ProcessID?
        /// Waits for a leader; nothing was proposed.
        var isHeld = false
    }

    private var items: [Pending?] = []
    /// Position in `items` of the oldest that may still be pending.
    private var start = 0
    /// The number of `items[start]`.
    private var first: UInt64
    private(set) var count = 0
    /// Of the payloads of all of them.
    private(set) var bytes = 0
    /// Numbers of those that wait for a leader, in order.
    private(set) var held: [UInt64] = []
    /// Numbers of those that were lost with a leader: since another one has begun, and before that.
    private var doubtful: [UInt64] = []
    private var abandoned: [UInt64] = []

    /// No number from `first` on may have been given in an earlier life of the process.
    init(first: UInt64) { self.first = first }

    /// Contains the number of every pending proposal.
    var numbers: Range<UInt64> { first..<first + UInt64(items.count - start) }

    mutating func add(_ pending: Pending) -> UInt64 {
        let number = first + UInt64(items.count - start)
        items.append(pending)
        if pending.isHeld { held.append(number) }
        count += 1
        bytes += pending.payload.count
        return number
    }

    subscript(number: UInt64) -> Pending? {
        guard number >= first, number < first + UInt64(items.count - start) else { return nil }
        return items[start + Int(number - first)]
    }

    /// Takes the proposal out; nil when it is none of this life's or has ended.
    mutating func remove(_ number: UInt64) -> Pending? {
        guard number >= first, number < first + UInt64(items.count - start) else { return nil }
        let position = start + Int(number - first)
        guard let pending = items[position] else { return nil }
        items[position] = nil
        count -= 1
        bytes -= pending.payload.count
        skipEnded()
        return pending
    }

    mutating func markDoubtful(_ number: UInt64, with leader: ProcessID) {
        guard self[number] != nil else { return }
        items[start + Int(number - first)]!.lostWith = leader
        doubtful.append(number)
    }

    /// A leader has chosen something of its own, and with it all that it had found of those before it.
    mutating func noteNewLeader() {
        abandoned += doubtful
        doubtful = []
    }

    /// Takes out what was lost with a leader, and was not found by the next one. Those of whom a leader that
    /// `mayAnswer` may still say that it never proposed them stay.
    mutating func removeAbandoned(unless mayAnswer: (ProcessID) -> Bool) -> [Pending] {
        let numbers = abandoned
        abandoned = []
        return numbers.compactMap { number in
            guard let leader = self[number]?.lostWith else { return nil }
            guard mayAnswer(leader) else { return remove(number) }
            abandoned.append(number)
            return nil
        }
    }

    /// It is certain that nothing was proposed.
    mutating func hold(_ number: UInt64) {
        guard let pending = self[number], !pending.isHeld else { return }
        items[start + Int(number - first)]!.isHeld = true
        items[start + Int(number - first)]!.lostWith = nil
        held.append(number)
    }

    /// Everything that waited for a leader and still wants one.
    mutating func release() -> [(number: UInt64, pending: Pending)] {
        defer { held.removeAll() }
        return held.compactMap { number in
            guard let pending = self[number] else { return nil }
            items[start + Int(number - first)]!.isHeld = false
            return (number, pending)
        }
    }

    /// Takes out all proposals whose time is over at `now`, but gives some of them `grace` more.
    ///
    /// - Parameter spared: their numbers in ascending order. It is called only if a time is over.
    mutating func removeExpired(at now: Instant, grace: TimeSpan, for spared: () -> [UInt64]) -> [Pending] {
        guard let oldest: Pending = self[first], oldest.deadline < now else { return [] }
        var rest: ArraySlice<UInt64> = spared()[...]
        var expired: [Pending] = []
        for number in numbers {
            guard let deadline: Instant = self[number]?.deadline else { continue }
            guard deadline < now else { break }
            rest = rest.drop { $0 < number }
            if rest.first == number, now <= deadline + grace { continue }
            if let pending: Pending = remove(number) { expired.append(pending) }
        }
        return expired
    }

    mutating func removeAll() -> [Pending] {
        let all = items[start...].compactMap { $0 }
        first += UInt64(items.count - start)
        items.removeAll()
        start = 0
        count = 0
        bytes = 0
        held.removeAll()
        doubtful.removeAll()
        abandoned.removeAll()
        return all
    }

    /// Takes out those that ask for this change of the members.
    mutating func removeAll(asking change: ConfigurationChange) -> [Pending] {
        let numbers = items.indices[start...].filter { items[$0]?.change == change }.map {
            first + UInt64($0 - start)
        }
        return numbers.compactMap { remove($0) }
    }

    private mutating func skipEnded() {
        while start < items.count, items[start] == nil {
            start += 1
            first += 1
        }
        if start > 1024, start * 2 > items.count {
            items.removeFirst(start)
            start = 0
        }
    }
}

/// What the server itself has proposed.
enum OwnProposal: Hashable {
    case expireLeases
    case compact
    case compare
    case raiseAlarm
    case publishMember
    case finishLogRepair
    case promote
    case autopilot
    case originList
    case staging
}
