/// A lock with `acquire` and `release`, which the process that is recorded holds. An `ok` says that it got the lock,
/// or gave it back; who did not is recorded as `fail`.
///
/// Where a process does not take the lock, the others find it free whenever they did before. So a whole time
/// in which one process holds it can be left out: an acquire with the release that follows it, an acquire
/// with all that the process does later, and all that a process does. What has no known end need not take
/// effect, and so is never in the way.
public struct Lock: RecordedObject {
    public enum Call: Hashable, Sendable {
        case acquire(process: Int)
        case release(process: Int)
    }

    private var holder: Int?

    public init() {}

    /// Whether it took effect.
    public mutating func apply(_ call: Call) -> Bool {
        switch call {
        case .acquire(let process):
            guard holder == nil else { return false }
            holder = process
        case .release(let process):
            guard holder == process else { return false }
            holder = nil
        }
        return true
    }

    public static func isObservation(_ call: Call) -> Bool { false }

    public static func separable(_ operations: [Operation<Lock>]) -> [[Int]] {
        // Who was refused has seen that somebody held it.
        guard !operations.contains(where: { $0.answer == false || $0.answer == nil && $0.returned != nil })
        else { return [] }
        let ordered = operations.indices.sorted { operations[$0].invoked < operations[$1].invoked }
        let processes = Dictionary(grouping: ordered) { operations[$0].call.process }
            .sorted { $0.key < $1.key }.map(\.value)
        let holds = processes.flatMap { Self.holds(of: $0, in: operations) }
            .sorted { operations[$0[0]].invoked < operations[$1[0]].invoked }
        return holds.unionsByHalving + processes
    }

    /// `own`: the operations of one process, in the order of invocation.
    private static func holds(of own: [Int], in operations: [Operation<Lock>]) -> [[Int]] {
        let isOneAtATime = zip(own, own.dropFirst()).allSatisfy {
            operations[$0].returned ?? .min < operations[$1].invoked
        }
        guard isOneAtATime else { return [] }
        let ended = own.indices.filter { operations[own[$0]].returned != nil }
        var holds: [[Int]] = []
        for (first, second) in zip(ended, ended.dropFirst())
        where operations[own[first]].call.isAcquire && !operations[own[second]].call.isAcquire {
            holds.append([own[first], own[second]])
        }
        if let last = ended.last, operations[own[last]].call.isAcquire { holds.append(Array(own[last...])) }
        // Nothing that is known to have happened depends on these.
        let late = own.dropFirst(ended.last.map { $0 + 1 } ?? 0)
        return holds + late.filter { operations[$0].call.isAcquire }.map { [$0] }
    }

    static func operation(_ recorded: RecordedOperation) throws -> Operation<Lock> {
        switch recorded.function {
        case "acquire", "lock": operation(recorded, .acquire(process: recorded.process), true)
        case "release", "unlock": operation(recorded, .release(process: recorded.process), true)
        default: throw refuse(recorded, "acquire or release")
        }
    }
}

extension Lock.Call {
    fileprivate var process: Int {
        switch self {
        case .acquire(let process), .release(let process): process
        }
    }

    fileprivate var isAcquire: Bool { if case .acquire = self { true } else { false } }
}
