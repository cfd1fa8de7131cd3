import Automata
import Coordination
import Simulation

/// One seeded migration between two ledgers, driven by the production `MigrationPlanner`.
///
/// Several followers run at once, as former leaders do, and read outdated records. Their requests are delayed, reordered
/// and lost, and take effect after their timeouts. The source fails and returns, and an operator asks for verifications,
/// cutovers and aborts. The run checks that both sides never accept writes at once, that no acknowledged write is lost, and
/// that one side accepts writes when the faults are over.
package struct MigrationRun: CutoverRun {
    package struct Violation: Error, CustomStringConvertible {
        package let description: String
    }

    private enum Request: Hashable {
        case target(MigrationCommand)
        case read(after: UInt64, withDigests: Bool)
        case fence(UInt64)
        case release(UInt64)
    }

    private typealias Message = (number: UInt64, follower: Int, request: Request)

    private struct Follower {
        var planner = MigrationPlanner()
        var claim: UInt64 = 0
        /// The index of the newest record that it has seen.
        var seen: Int = 0
        var action: MigrationPlanner.Action?
        var awaited: UInt64?
        /// The source's last entry and hashes, from the read that its current action began with.
        var goal: (last: UInt64, digests: [String]?) = (0, nil)
    }

    private static let faultySteps: Int = 3000
    private static let calmSteps: Int = 20_000
    private static let entriesPerRead: Int = 200

    private var random: SeededRandom
    private var source: SimulatedLedger
    private var target: SimulatedLedger
    /// An etcd has one alarm for each attempt, and accepts one that arrives after its release. Nil for a Synod primary.
    private var alarms: [UInt64]?
    private var isSourceDown: Bool = false
    /// Whether `synod migrate fence` runs beside the source, if that is an etcd. It is as fast as it can be.
    private let hasAgent: Bool
    private var mark: FenceAgent.Mark?
    private var followers: [Follower] = Array(repeating: Follower(), count: 3)
    private var leaders: [Int] = [0]
    private var network: [Message] = []
    private var requests: UInt64 = 0
    private var records: [MigrationRecord]
    private var acknowledged: [[UInt8]] = []
    private var now: Instant = .zero
    private let mayAbort: Bool
    package private(set) var trace: [String] = []

    private var record: MigrationRecord { records[records.count - 1] }
    private var isSourceRunning: Bool { !isSourceDown && mark == nil }
    package var fences: UInt64 { record.attempt }
    package var isAborted: Bool { record.phase == .aborted }

    package init(seed: UInt64) throws {
        random = SeededRandom(seed: seed)
        (alarms, mayAbort) = (random.coin() ? [] : nil, random.index(5) == 0)
        hasAgent = random.coin()
        (source, target) = (try SimulatedLedger(), try SimulatedLedger())
        var attach = MigrationCommand(.attach)
        (attach.slot.secret, attach.slot.limitBytes) = ("secret", .max)
        var start = MigrationCommand(.start)
        (start.record.phase, start.record.source.secret) = (.following, "secret")
        _ = (try source.apply(attach.command), try target.apply(start.command))
        records = [start.record]
    }

    package mutating func run() throws {
        for _ in 0..<Self.faultySteps { try step(isFaulty: true) }
        (isSourceDown, leaders) = (false, [0])
        for _ in 0..<Self.calmSteps {
            // A fence that arrives after the last release of an aborted migration is left to the operator.
            if record.isReleased, network.isEmpty, alarms != nil { alarms = [] }
            if record.phase == .finished, network.isEmpty { return try checkTarget() }
            if record.isReleased, network.isEmpty, try writeToSource() { return }
            try step(isFaulty: false)
        }
        throw Violation(description: "neither side accepts writes after the faults, in phase \(record.phase)")
    }

    private mutating func step(isFaulty: Bool) throws {
        now = now + .milliseconds(20)
        if hasAgent, alarms != nil { stepAgent() }
        switch random.index(100) {
        case 0..<30: try act(random.element(leaders), isFaulty: isFaulty)
        case 30..<70:
            for message in random.shuffled(network)
            where !isFaulty || random.index(isDelayed(message) ? 60 : 2) == 0 {
                network.removeAll { $0.number == message.number }
                try deliver(message)
            }
        case 70..<80: _ = try writeToSource()
        case 80..<83: try writeToTarget()
        case 83..<86: try operate(isFaulty: isFaulty)
        case 86..<92 where isFaulty: finish(random.index(followers.count), .failed("timed out"))
        case 92 where isFaulty && !network.isEmpty: fail(network.remove(at: random.index(network.count)))
        case 93 where isFaulty:
            leaders = Array(random.shuffled(Array(followers.indices)).prefix(random.number(in: 1...2)))
        case 94 where isFaulty: isSourceDown = random.index(3) == 0
        case 95 where isFaulty: followers[random.index(followers.count)] = Follower(seen: records.count - 1)
        default: break
        }
    }

    /// A request whose sender has given up lingers. So does the end of a cutover, which most attempts are not to reach.
    private func isDelayed(_ message: Message) -> Bool {
        if case .target(let command) = message.request, command.action == .finish { return true }
        return followers[message.follower].awaited != message.number
    }

    // MARK: Clients and the operator

    private mutating func writeToSource() throws -> Bool {
        let key: [UInt8] = Array("key \(acknowledged.count)".utf8)
        guard isSourceRunning, alarms?.isEmpty != false, try source.put(key) else { return false }
        acknowledged.append(key)
        guard record.phase != .finished else {
            throw Violation(description: "the source accepts a write after the cutover")
        }
        return true
    }

    private mutating func writeToTarget() throws {
        guard try target.put([0]) == (record.phase == .finished) else {
            throw Violation(
                description: "the target is wrong about accepting writes in phase \(record.phase)")
        }
    }

    private func checkTarget() throws {
        for key in acknowledged where try !target.holds(key) {
            throw Violation(description: "the target lacks \(String(decoding: key, as: UTF8.self))")
        }
    }

    private mutating func operate(isFaulty: Bool) throws {
        var command = MigrationCommand(
            isFaulty && mayAbort && random.index(10) == 0 ? .abort : .request)
        command.record.request.isCutover = !isFaulty || random.index(4) > 0
        command.record.request.timeoutSeconds = isFaulty ? 1 : 30
        _ = try applyToTarget(command)
    }

    private mutating func stepAgent() {
        switch FenceAgent.goal(
            for: "etcd", in: record, marked: mark, waitsForOperator: false, isRunning: { isSourceRunning })
        {
        case .unchanged: break
        case .lifted: mark = nil
        case .fenced(let wanted): mark = wanted
        }
    }

    private mutating func applyToTarget(_ command: MigrationCommand) throws -> Bool {
        guard case MigrationOutcome.done = try target.apply(command.command) else { return false }
        if let new: MigrationRecord = try target.store.read(MigrationRecord.read) { records.append(new) }
        trace.append(
            "\(now) target: \(command.action), phase \(record.phase), attempt \(record.attempt), at \(record.position)"
        )
        if command.action == .finish { try checkTarget() }
        return true
    }

    // MARK: Followers

    private mutating func act(_ index: Int, isFaulty: Bool) throws {
        guard followers[index].action == nil else { return }
        followers[index].seen =
            isFaulty ? random.number(in: followers[index].seen...records.count - 1) : records.count - 1
        let seen: MigrationRecord = records[followers[index].seen]
        let action: MigrationPlanner.Action = followers[index].planner.next(seen, at: now)
        followers[index].action = action
        switch action {
        case .wait, .watchSource: followers[index].action = nil
        case .prepare: finish(index, .done)
        case .claim:
            followers[index].claim = random.next()
            propose(MigrationCommand(.claim), by: index)
        case .follow, .drain, .verify:
            send(.read(after: UInt64(seen.position), withDigests: action == .verify), by: index)
        case .fence(let attempt): send(.fence(attempt), by: index)
        case .release(let attempt, _): send(.release(attempt), by: index)
        case .propose(let kind, let result):
            var command = MigrationCommand(kind)
            command.record.result = result
            propose(command, by: index)
        }
    }

    private mutating func propose(_ command: MigrationCommand, by index: Int) {
        var command: MigrationCommand = command
        command.record.follower = followers[index].claim
        send(.target(command), by: index)
    }

    private mutating func send(_ request: Request, by index: Int) {
        requests += 1
        followers[index].awaited = requests
        network.append((requests, index, request))
    }

    private mutating func finish(_ index: Int, _ outcome: MigrationPlanner.Outcome) {
        guard let action: MigrationPlanner.Action = followers[index].action.take() else { return }
        followers[index].awaited = nil
        followers[index].planner.onOutcome(outcome, of: action, at: now)
    }

    private mutating func fail(_ message: Message) {
        if followers[message.follower].awaited == message.number {
            finish(message.follower, .failed("no response"))
        }
    }

    private mutating func deliver(_ message: Message) throws {
        let (index, isAwaited): (Int, Bool) = (
            message.follower, followers[message.follower].awaited == message.number
        )
        switch message.request {
        case .target(let command):
            guard try applyToTarget(command) else { return fail(message) }
            guard isAwaited else { return }
            followers[index].seen = records.count - 1
            if command.action == .apply { try onCopied(by: index) } else { finish(index, .done) }
        case _ where !isSourceRunning: fail(message)
        case .read(let after, let withDigests):
            guard isAwaited else { return }
            let (last, items): (UInt64, [MigrationItem]) = try source.entries(
                after: after, byteLimit: withDigests ? .max : Self.entriesPerRead)
            followers[index].goal = (last, withDigests ? try source.digests() : nil)
            var command = MigrationCommand(.apply)
            command.bytes = MigrationBatch(items, position: Int64(after) + Int64(items.count)).encoded
            propose(command, by: index)
        case .fence(let attempt), .release(let attempt):
            let isFence: Bool = message.request == .fence(attempt)
            trace.append("\(now) source: \(isFence ? "fence" : "release") \(attempt)")
            guard try changeFence(attempt, isRaised: isFence) else { return fail(message) }
            if isAwaited { finish(index, .done) }
        }
    }

    private mutating func changeFence(_ attempt: UInt64, isRaised: Bool) throws -> Bool {
        if let raised: [UInt64] = alarms {
            alarms = isRaised ? raised + [attempt] : raised.filter { $0 > attempt }
            return true
        }
        var command = MigrationCommand(isRaised ? .fence : .release, number: attempt)
        command.slot.secret = "secret"
        if case MigrationOutcome.done = try source.apply(command.command) { return true }
        return false
    }

    private mutating func onCopied(by index: Int) throws {
        let goal: (last: UInt64, digests: [String]?) = followers[index].goal
        if let digests: [String] = goal.digests {
            guard try digests == target.digests() else {
                throw Violation(description: "the target differs from the source")
            }
            finish(index, .compared(MigrationResult(isSuccess: true, "")))
        } else if UInt64(record.position) >= goal.last {
            finish(index, .done)
        } else if followers[index].action == .drain {
            send(.read(after: UInt64(record.position), withDigests: false), by: index)
        } else {
            finish(index, .pending("behind"))
        }
    }
}
