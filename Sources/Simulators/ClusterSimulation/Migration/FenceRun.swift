import Automata
import Coordination
import Simulation

/// One seeded cutover from a `ModelEnsemble`, decided by the production planner, ledger, `FenceAgent` and `FenceProof`.
///
/// Servers crash, lose their disks, restart and hold elections at any time, and a supervisor starts whatever can start. Agents
/// crash and read outdated records, and their reports are delayed, reordered and lost. The follower restarts, and falls behind.
/// The run checks that the target has every write that the source ever acknowledges, and that one side serves when the faults
/// are over.
package struct FenceRun: CutoverRun {
    package enum Product: Sendable { case zookeeper, consul }

    private static let faultySteps: Int = 4000
    private static let calmSteps: Int = 20_000

    private let product: Product
    private var random: SeededRandom
    private var source: ModelEnsemble
    private var target: SimulatedLedger
    private var records: [MigrationRecord] = []
    /// The source's entries that the target has.
    private var copied: [Int64] = []
    /// What the last drain has found.
    private var closing: [Int64] = []
    private var planner = MigrationPlanner()
    private var claim: UInt64 = 0
    private var reports: [FenceReport]
    private var network: [MigrationCommand] = []
    /// A machine that is off for good.
    private let dead: Int?
    private var now: Instant = .zero
    package private(set) var trace: [String] = []

    private var record: MigrationRecord { records[records.count - 1] }
    package var fences: UInt64 { record.attempt }
    package var isAborted: Bool { false }

    package init(seed: UInt64, product: Product) throws {
        (self.product, random, target) = (product, SeededRandom(seed: seed), try SimulatedLedger())
        source = ModelEnsemble(count: random.coin() ? 3 : 5)
        dead = random.index(3) == 0 ? 0 : nil
        reports = source.servers.map { _ in FenceReport() }
        for index in reports.indices {
            (reports[index].isPresent, reports[index].waitsForOperator) = (true, random.index(4) == 0)
        }
        if let dead { source.stop(dead) }
        var start = MigrationCommand(.start)
        (start.record.id, start.record.phase) = (1, .following)
        start.record.importedSpace = product == .zookeeper ? .tree : .catalog
        try apply(start)
    }

    package mutating func run() throws {
        for _ in 0..<Self.faultySteps { try step(isFaulty: true) }
        for _ in 0..<Self.calmSteps where record.phase != .finished { try step(isFaulty: false) }
        guard record.phase == .finished else {
            throw MigrationRun.Violation(description: "no cutover after the faults: \(record.result.text)")
        }
        // The agents are gone, and the source tries whatever it can.
        for _ in 0..<Self.faultySteps / 10 { try stepSource(isFaulty: true) }
    }

    private mutating func step(isFaulty: Bool) throws {
        now = now + .milliseconds(20)
        switch random.index(100) {
        case 0..<50: try stepSource(isFaulty: isFaulty)
        case 50..<65: stepAgent(random.index(reports.count), isFaulty: isFaulty)
        case 65..<82 where !network.isEmpty:
            let command: MigrationCommand = network.remove(at: isFaulty ? random.index(network.count) : 0)
            if !isFaulty || random.index(5) > 0 { try apply(command) }
        case 82..<96: try stepFollower(isFaulty: isFaulty)
        case 96:
            var command = MigrationCommand(.request)
            command.record.request.isCutover = true
            command.record.request.timeoutSeconds = isFaulty ? 2 : 30
            command.record.request.dead = dead.map(String.init) ?? ""
            try apply(command)
        case 97 where isFaulty: planner = MigrationPlanner()
        case 98 where isFaulty: reports[random.index(reports.count)].fencedAttempt = 0
        default: break
        }
    }

    private mutating func stepSource(isFaulty: Bool) throws {
        let index: Int = random.index(source.servers.count)
        let leader: Int? = source.leaders.isEmpty ? nil : random.element(source.leaders)
        switch (random.index(100), leader) {
        case (0..<10, nil): source.elect(&random)
        case (0..<3, _) where isFaulty: source.elect(&random)
        case (10..<25, let leader?): source.write(at: leader)
        case (25..<70, let leader?): source.replicate(from: leader, to: index)
        case (70..<85, let leader?):
            if source.commit(at: leader), record.phase == .finished { try checkCopy() }
        case (85..<88, let leader?): source.checkQuorum(of: leader)
        case (88..<90, _) where isFaulty: source.stop(index)
        case (90..<99, _) where index != dead: source.start(index)
        case (99, _) where isFaulty && dead == nil: source.wipe(index)
        default: break
        }
    }

    private func checkCopy() throws {
        if let lost: Int64 = source.acknowledged.subtracting(copied).min() {
            throw MigrationRun.Violation(
                description: "the target lacks the acknowledged write 0x\(String(lost, radix: 16))")
        }
    }

    @discardableResult
    private mutating func apply(_ command: MigrationCommand) throws -> Bool {
        guard case MigrationOutcome.done = try target.apply(command.command),
            let new: MigrationRecord = try target.store.read(MigrationRecord.read)
        else { return false }
        if new.phase != records.last?.phase {
            trace.append("\(now) target: \(new.phase), attempt \(new.attempt) \(new.result.text)")
        }
        records.append(new)
        return true
    }

    // MARK: Agents

    private mutating func stepAgent(_ index: Int, isFaulty: Bool) {
        guard index != dead else { return }
        let seen: MigrationRecord = records[
            max(0, records.count - 1 - (isFaulty && random.index(4) == 0 ? random.index(40) : 0))]
        let server: ModelEnsemble.Server = source.servers[index]
        var report: FenceReport = reports[index]
        report.request = max(report.request, seen.request.number)
        // The operator stops a follower when the cutover asks.
        let isStopped: Bool =
            seen.phase == .fencing && seen.ensemble.spared != "\(index)" && report.waitsForOperator
        if isStopped { source.stop(index) }
        report.problem = ""
        switch FenceAgent.goal(
            for: "\(index)", in: seen, marked: server.mark, waitsForOperator: report.waitsForOperator,
            isRunning: { server.isRunning && !isStopped })
        {
        case .unchanged: break
        case .lifted: (source.servers[index].mark, report.fencedAttempt, report.tail) = (nil, 0, [])
        case .fenced(let mark):
            source.servers[index].mark = mark
            source.stop(index)
            if product == .zookeeper, let problem = FenceAgent.problem(withZooKeeperEpoch: server.term) {
                (report.problem, report.term, report.last, report.tail) = (problem, 0, 0, [])
                break
            }
            (report.fencedAttempt, report.term, report.last) = (mark.attempt, server.term, server.last)
            if product == .consul {
                report.term = FenceAgent.reportedTerm(forConsulTerm: server.term, in: seen)
            }
            report.tail = server.log.filter { $0 > seen.position }.flatMap {
                withUnsafeBytes(of: $0, Array.init)
            }
        }
        reports[index] = report
        guard seen.ensemble["\(index)"]?.agent.encoded != report.encoded else { return }
        var (command, sent): (MigrationCommand, SourceServer) = (
            MigrationCommand(.noteServer), SourceServer()
        )
        (sent.name, sent.agent) = ("\(index)", report)
        (command.record.id, command.record.ensemble.servers) = (1, [sent])
        network.append(command)
    }

    // MARK: The follower

    private mutating func propose(
        _ action: MigrationCommand.Action, _ change: (inout MigrationCommand) -> Void = { _ in }
    )
        throws -> MigrationPlanner.Outcome
    {
        var command = MigrationCommand(action)
        command.record.follower = claim
        change(&command)
        return try apply(command) ? .done : .failed("refused")
    }

    private mutating func stepFollower(isFaulty: Bool) throws {
        let action: MigrationPlanner.Action = planner.next(record, at: now)
        let outcome: MigrationPlanner.Outcome
        switch action {
        case .wait, .watchSource, .release: outcome = .done
        case .claim:
            claim = random.next()
            outcome = try propose(.claim)
        case .follow: outcome = try follow()
        case .verify: outcome = .compared(MigrationResult(isSuccess: true, ""))
        case .prepare: outcome = try prepare()
        case .fence, .drain: outcome = try fence()
        case .propose(let kind, let result):
            outcome = try propose(kind) { $0.record.result = result }
            if kind == .finish, outcome == .done {
                copied = closing
                try checkCopy()
            }
        }
        planner.onOutcome(outcome, of: action, at: now)
    }

    private mutating func follow() throws -> MigrationPlanner.Outcome {
        guard !source.leaders.isEmpty else { return .failed("no leader") }
        let leader: ModelEnsemble.Server = source.servers[random.element(source.leaders)]
        guard leader.committed > copied.count else { return .done }
        copied = Array(leader.log.prefix(leader.committed))
        let batch = MigrationBatch([], position: copied.last ?? 0)
        return try propose(.apply) { $0.bytes = batch.encoded }
    }

    private mutating func prepare() throws -> MigrationPlanner.Outcome {
        guard !source.leaders.isEmpty else { return .failed("no leader") }
        let leader: Int = random.element(source.leaders)
        var ensemble = SourceEnsemble()
        ensemble.servers = source.servers.indices.map { (index: Int) in
            var server = SourceServer()
            (server.name, server.id, server.isVoter) = ("\(index)", "\(index)", true)
            return server
        }
        if product == .consul || reports.contains(where: \.waitsForOperator) { ensemble.spared = "\(leader)" }
        ensemble.leaderTerm = source.servers[leader].term
        ensemble.leaderIndex = UInt64(source.servers[leader].log.count)
        guard try propose(.describe, { $0.record.ensemble = ensemble }) == .done else {
            return .failed("refused")
        }
        let proof = FenceProof(record)
        return (product == .consul ? proof.obstacleToConsulFence : proof.obstacleToZooKeeperFence).map {
            .pending($0)
        } ?? .done
    }

    private mutating func fence() throws -> MigrationPlanner.Outcome {
        let proof = FenceProof(record)
        guard product == .consul else {
            let verdict: FenceProof.Verdict<FenceProof.LogEnd> = proof.zooKeeperLogEnd()
            if case .proven(let end) = verdict {
                let tail: [Int64] = end.tail.withUnsafeBytes { Array($0.bindMemory(to: Int64.self)) }
                closing = copied + tail.filter { $0 > record.position }
            } else if proof.mayStopZooKeeperLeader {
                _ = try propose(.describe)
            }
            return MigrationPlanner.Outcome(verdict)
        }
        let leader: ModelEnsemble.Server = source.servers[Int(record.ensemble.spared) ?? 0]
        var state = FenceProof.LeaderState()
        (state.isLeader, state.lastLogTerm) = (leader.matched != nil, UInt64(leader.last >> 32))
        (state.commitIndex, state.hasAppliedAll) = (UInt64(leader.committed), true)
        state.voters = source.servers.indices.map(String.init)
        closing = Array(leader.log.prefix(leader.committed))
        return MigrationPlanner.Outcome(proof.consulLeaderHasAllWrites(leader.isRunning ? state : nil))
    }
}
