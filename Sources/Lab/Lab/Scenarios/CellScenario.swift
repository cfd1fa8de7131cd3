import Automata
import ChubbyProtocol
import ClientSessions
import Coordination
import Simulation
import SpaceTime

/// Figure 2 of Burrows 2006, played by the production's master and session: a client's lease runs out between two masters.
enum CellScenario {
    static let failOver = Scenario(
        "chubby-failover",
        "A Chubby cell is without a master for longer than a lease: the client is in jeopardy, and then safe again or expired.",
        [ScenarioParameter("gap", .number(20, 1...90), "seconds without a master; the grace period has 45")]
    ) { setting in
        do {
            var story = try CellStory(setting)
            return try story.run()
        } catch {
            preconditionFailure("a store in memory has failed: \(error)")
        }
    }
}

private struct CellStory {
    private enum Event {
        case tick, crash, election
        case toMaster(KeepAlive, Int, number: Int)
        case toClient(SessionUpdate, number: Int)
    }

    private static let (oldMaster, client, newMaster) = (0, 1, 2)

    private var cell: MemoryCell
    private var session: CachingSession
    private var master: Int? = oldMaster
    private var random: SeededRandom
    private var queue = EventQueue<Event>()
    private var recorder: SpaceTimeRecorder
    private var states: [SessionLease.State] = []
    private var link: UInt64 = 0
    private var now = Instant.zero
    private let election: Instant
    private var wasToldOfFailOver = false

    init(_ setting: Scenario.Setting) throws {
        cell = try MemoryCell(MasterSettings(member: 1, key: CellKey(1, 2)))
        var settings = CachingSession.Settings()
        // Few attempts, so that the picture shows what is different.
        settings.patience = .seconds(8)
        session = CachingSession(settings)
        random = setting.random
        recorder = SpaceTimeRecorder(
            title: "A Chubby cell fails over", processes: ["old master", "client", "new master"])
        let crash = Instant.zero + random.span(in: .seconds(8) ... .seconds(13))
        election = crash + .seconds(UInt64(setting.number("gap")))
        queue.schedule(.tick, at: .zero)
        queue.schedule(.crash, at: crash)
        queue.schedule(.election, at: election)
    }

    private var time: String {
        "at \(now.nanoseconds / 1_000_000_000).\(now.nanoseconds / 100_000_000 % 10) s"
    }

    mutating func run() throws -> Scenario.Outcome {
        _ = try cell.tick(at: now)
        give([.connected], "the client asks for a session")
        while let (time, event) = queue.popFirst(), time < election + .seconds(14) {
            now = time
            try on(event)
        }
        let isSafe = session.isSafe(at: now)
        recorder.say("the session was " + states.map { "\($0)" }.joined(separator: ", then "))
        recorder.say(
            isSafe ? "the client has lost nothing but time" : "no master came within the grace period")
        // Both sides agree, and a session that goes on has heard of the fail-over.
        let isKept =
            isSafe ? wasToldOfFailOver && cell.master.sessionCount == 1 : cell.master.sessionCount == 0
        return Scenario.Outcome(run: recorder.run, isKept: isKept)
    }

    private mutating func on(_ event: Event) throws {
        switch event {
        case .tick:
            queue.schedule(.tick, at: now + .milliseconds(100))
            let before = cell.master.sessionCount
            if master != nil { _ = try cell.tick(at: now) }
            if let master, cell.master.sessionCount < before {
                recorder.note(master, .milestone, "\(time) the session's lease is over")
            }
            if session.wakeAt.map({ $0 <= now }) == true { give([.timePassed], "the client's timer fires") }
        case .crash:
            master = nil
            recorder.note(Self.oldMaster, .crash, "\(time) the master crashes", state: "crashed")
        case .election:
            cell.failOver()
            master = Self.newMaster
            _ = try cell.tick(at: now)
            recorder.note(
                Self.newMaster, .milestone,
                "\(time) a new master begins epoch 2, and gives each session the longest lease that it may have",
                state: "epoch 2")
        case .toMaster(let message, let receiver, let number):
            guard receiver == master else { return }
            let updates = try cell.step(.keptAlive(link: link, message), at: now).compactMap { output in
                if case .update(_, let update) = output { update } else { nil }
            }
            let numbers = recorder.note(
                receiver, .step, "\(time) the master receives a KeepAlive of epoch \(message.caller.epoch)",
                receiving: number,
                sending: updates.map { .init(to: Self.client, .control, Self.words($0)) },
                state: "epoch \(cell.master.epoch ?? 0)")
            for (update, number) in zip(updates, numbers) {
                queue.schedule(.toClient(update, number: number), at: now + flight())
            }
        case .toClient(let update, let number):
            give([.received(update)], "the client receives: \(Self.words(update))", receiving: number)
        }
    }

    private mutating func flight() -> TimeSpan { random.span(in: .milliseconds(100) ... .milliseconds(400)) }

    private mutating func give(_ first: [CachingSession.Input], _ sentence: String, receiving: Int? = nil) {
        var (inputs, sent, clauses) = (first, [KeepAlive](), ["\(time) \(sentence)"])
        let known = states.count
        while !inputs.isEmpty {
            var outputs: [CachingSession.Output] = []
            if inputs[0] == .connected { link += 1 }
            session.step(inputs.removeFirst(), at: now, into: &outputs)
            for output in outputs {
                switch output {
                case .send(let message): sent.append(message)
                case .reconnect:
                    inputs.append(.connected)
                    clauses.append("it has had no answer, and looks for the master")
                case .entered(let state):
                    states.append(state)
                    clauses.append(
                        state == .jeopardy
                            ? "it is in jeopardy, empties its cache and holds calls back"
                            : "its session is \(state)")
                case .tell:
                    wasToldOfFailOver = true
                    clauses.append("it empties its cache and tells its application")
                }
            }
        }
        let receiver = master ?? Self.oldMaster
        let numbers = recorder.note(
            Self.client, states.count > known ? .milestone : .step, clauses.joined(separator: "; "),
            receiving: receiving,
            sending: sent.map { _ in .init(to: receiver, .control, "KeepAlive") },
            state: states.last.map { "\($0)" } ?? "no session")
        for (message, number) in zip(sent, numbers) {
            queue.schedule(.toMaster(message, receiver, number: number), at: now + flight())
        }
    }

    private static func words(_ update: SessionUpdate) -> String {
        update.hasEnded
            ? "expired"
            : update.notices.isEmpty
                ? "lease of \((update.leaseMillis + 500) / 1000) s"
                : "fail-over, epoch \(update.caller.epoch)"
    }
}
