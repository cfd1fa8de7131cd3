import Automata
import Foundation
import GlobalSnapshot
import Hosting
import RollbackRecovery
import Testing

/// A branch of a bank: it passes money on at random, and goes back to what it had when it is told.
private actor Branch {
    static let firstBalance = 1_000

    let program: Program
    private let name: String
    private(set) var balance = Branch.firstBalance
    private(set) var peers: [Program.Peer] = []
    private(set) var received = 0
    private(set) var returns = 0
    private var isSilent = false
    private var isOpen = true

    init(_ program: Program, _ name: String) {
        self.program = program
        self.name = name
        Task { await listen() }
    }

    private func listen() async {
        for await event in program.events {
            switch event {
            case .installed(let all): peers = all
            case .received(let payload, _):
                received += 1
                balance += Int("\(payload)") ?? 0
            case .stateWanted(let question): if !isSilent { question.answer(Payload("\(balance)")) }
            case .wentBack(let state):
                balance = Int("\(state)") ?? 0
                returns += 1
            case .waits: break
            case .excluded: peers = []
            }
        }
    }

    func answerNoMore() { isSilent = true }
    func closeDoors() { isOpen = false }

    /// Passes something on, `count` times.
    func trade(_ count: Int) async throws {
        for _ in 0..<count {
            let others = peers.filter { $0.name != name }
            guard isOpen, balance > 0, let other = others.randomElement() else {
                await Task.yield()
                continue
            }
            let amount = Int.random(in: 1...balance)
            balance -= amount
            try await program.send(Payload("\(amount)"), to: other)
        }
    }
}

@Suite("A program on sockets", .serialized) struct ProgramTests {
    private func start(_ name: String, beside branches: [Branch] = []) async throws -> Branch {
        var settings = HostSettings(cluster: "bank", listening: "127.0.0.1:0")
        settings.name = name
        var process = RecoverableProcess.Settings()
        // Among hundreds of tests one may wait for its turn longer than a process would.
        process.monitoring.timeout = .seconds(2)
        var seeds: [HostAddress] = []
        if let first = branches.first { seeds = [try await first.program.address] }
        return Branch(try await Program.join(settings, seeds: seeds, process: process), name)
    }

    private func start(_ count: Int) async throws -> [Branch] {
        var branches: [Branch] = []
        for number in 1...count { branches.append(try await start("branch\(number)", beside: branches)) }
        for branch in branches { #expect(try await eventually { await branch.peers.count == count }) }
        return branches
    }

    private func eventually(_ condition: () async throws -> Bool) async throws -> Bool {
        let end = ContinuousClock.now + .seconds(90)
        while ContinuousClock.now < end {
            if try await condition() { return true }
            try await Task.sleep(for: .milliseconds(10))
        }
        return false
    }

    private func money(in snapshot: ProgramSnapshot) -> Int {
        snapshot.processes.reduce(0) { sum, process in
            process.messages.reduce(sum + (Int("\(process.state)") ?? 0)) { $0 + (Int("\($1.payload)") ?? 0) }
        }
    }

    private func end(_ branches: [Branch]) async { for branch in branches { await branch.program.close() } }

    @Test("snapshots hold all the money while it changes hands, also those that several ask for at once")
    func snapshots() async throws {
        let branches = try await start(4)
        let trading = branches.map { branch in Task { try await branch.trade(20_000) } }
        for _ in 0..<10 {
            async let one = branches[0].program.snapshot()
            async let other = branches[2].program.snapshot()
            for snapshot in [try await one, try await other] {
                #expect(money(in: snapshot) == 4 * Branch.firstBalance)
            }
        }
        for task in trading { try await task.value }
        let history = try await branches[0].program.history
        #expect(history.count == 10 && history.allSatisfy { $0.failure == nil && $0.stateBytes > 0 })
        await end(branches)
    }

    @Test("who crashes comes back with the others, from files, to the same sum")
    func goingBack() async throws {
        var branches = try await start(3)
        let trading = branches.map { branch in Task { try? await branch.trade(200_000) } }
        let directory = NSTemporaryDirectory() + "synod-bank-\(ProcessInfo.processInfo.processIdentifier)"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        for _ in 0..<2 { try await branches[0].program.snapshot().write(to: directory) }
        let snapshot = try ProgramSnapshot(contentsOf: directory)
        #expect(money(in: snapshot) == 3 * Branch.firstBalance)

        await branches[2].program.close()
        #expect(try await eventually { await branches[0].peers.count == 2 })
        await #expect(throws: ProgramError.self) { try await branches[0].program.goBack(to: snapshot) }
        branches[2] = try await start("branch3", beside: branches)
        for branch in branches { #expect(try await eventually { await branch.peers.count == 3 }) }
        try await branches[1].program.goBack(to: snapshot)
        for branch in branches { #expect(try await eventually { await branch.returns == 1 }) }
        #expect(money(in: try await branches[2].program.snapshot()) == 3 * Branch.firstBalance)
        for branch in branches { await branch.closeDoors() }
        for task in trading { await task.value }
        await end(branches)
    }

    @Test("who goes back in the middle of its work sends nothing from the state that it had before")
    func returns() async throws {
        let branches = try await start(3)
        let trading = branches.map { branch in Task { try? await branch.trade(1_000_000) } }
        let snapshot = try await branches[0].program.snapshot()
        for round in 1...30 {
            try await branches[round % 3].program.goBack(to: snapshot)
            for branch in branches { #expect(try await eventually { await branch.returns == round }) }
            #expect(money(in: try await branches[0].program.snapshot()) == 3 * Branch.firstBalance)
        }
        for branch in branches { await branch.closeDoors() }
        for task in trading { await task.value }
        await end(branches)
    }

    @Test("a process that does not answer ends the snapshot by name, and one that leaves is heard out")
    func silence() async throws {
        let branches = try await start(2)
        await branches[1].answerNoMore()
        await #expect(throws: SnapshotAbortion.self) { try await branches[0].program.snapshot() }
        let before = await branches[0].received
        try await branches[1].trade(1_000)
        await branches[1].program.leave()
        #expect(try await eventually { await branches[0].peers.count == 1 })
        #expect(await branches[0].received > before)
        #expect(money(in: try await branches[0].program.snapshot()) == (await branches[0].balance))
        await end(branches)
    }

    @Test("who asks when all others have crashed is told so within seconds", .timeLimit(.minutes(1)))
    func alone() async throws {
        let branches = try await start(3)
        for branch in branches[1...] { await branch.program.close() }
        let start = ContinuousClock.now
        await #expect(throws: SnapshotAbortion.self) { try await branches[0].program.snapshot() }
        #expect(ContinuousClock.now - start < .seconds(30))
        await end(branches)
    }

    @Test("an answer that comes late is none, and who never reads ends snapshots for want of patience")
    func lateAnswers() async throws {
        var programs: [Program] = []
        var process = RecoverableProcess.Settings()
        process.monitoring.timeout = .seconds(2)
        process.patience = .seconds(3)
        for name in ["one", "two"] {
            var settings = HostSettings(cluster: "late", listening: "127.0.0.1:0")
            settings.name = name
            let seeds = programs.isEmpty ? [] : [try await programs[0].address]
            programs.append(try await Program.join(settings, seeds: seeds, process: process))
        }
        let reading = Task { [program = programs[0]] in
            for await event in program.events {
                if case .stateWanted(let question) = event { question.answer(Payload("in time")) }
            }
        }
        await #expect(throws: SnapshotAbortion.self) { try await programs[0].snapshot() }
        var questions: [StateQuestion] = []
        var events = programs[1].events.makeAsyncIterator()
        let asking = Task { [program = programs[0]] in try await program.snapshot() }
        while questions.count < 2, let event = await events.next(isolation: nil) {
            if case .stateWanted(let question) = event { questions.append(question) }
        }
        questions[0].answer(Payload("late"))
        questions[1].answer(Payload("in time"))
        #expect(try await asking.value.processes.map(\.state) == [Payload("in time"), Payload("in time")])
        for program in programs { await program.close() }
        await reading.value
    }

    @Test(
        "a snapshot takes the place of a snapshot and of nothing else, and one is there whenever a process ends"
    )
    func files() throws {
        let files = FileManager.default
        let home = NSTemporaryDirectory() + "synod-snapshots-\(ProcessInfo.processInfo.processIdentifier)"
        defer { try? files.removeItem(atPath: home) }
        try files.createDirectory(atPath: home, withIntermediateDirectories: true)
        func snapshot(_ state: Payload) -> ProgramSnapshot {
            ProgramSnapshot(processes: [.init(name: "anna", state: state, messages: [])])
        }
        for text in ["1", "2"] { try snapshot(Payload(text)).write(to: home + "/monday/") }
        #expect(try ProgramSnapshot(contentsOf: home + "/monday") == snapshot(Payload("2")))
        #expect(try files.contentsOfDirectory(atPath: home) == ["monday"])

        // A process that ended between two names has left this.
        try files.moveItem(atPath: home + "/monday", toPath: home + "/monday.old")
        #expect(try ProgramSnapshot(contentsOf: home + "/monday") == snapshot(Payload("2")))
        try files.createDirectory(atPath: home + "/tuesday", withIntermediateDirectories: false)
        try files.moveItem(atPath: home + "/tuesday", toPath: home + "/monday.new")
        try snapshot(Payload("3")).write(to: home + "/monday")
        #expect(try ProgramSnapshot(contentsOf: home + "/monday") == snapshot(Payload("3")))

        try Data("years of work".utf8).write(to: URL(fileURLWithPath: home + "/thesis.txt"))
        #expect(throws: ProgramError.self) { try snapshot(Payload("4")).write(to: home) }
        #expect(try files.contentsOfDirectory(atPath: home).sorted() == ["monday", "thesis.txt"])
        let stray = ProgramSnapshot(processes: [
            .init(name: "anna", state: Payload("1"), messages: [.init(sender: "bob", payload: Payload("x"))])
        ])
        try stray.write(to: home + "/wednesday")
        #expect(throws: ProgramError.self) { try ProgramSnapshot(contentsOf: home + "/wednesday") }
    }

    @Test("states of many megabytes are recorded and gone back to")
    func large() async throws {
        var programs: [Program] = []
        for number in 1...3 {
            var settings = HostSettings(cluster: "large", listening: "127.0.0.1:0")
            settings.name = "\(number)"
            var process = RecoverableProcess.Settings()
            process.monitoring.timeout = .seconds(5)
            let seeds = programs.isEmpty ? [] : [try await programs[0].address]
            let program = try await Program.join(settings, seeds: seeds, process: process)
            programs.append(program)
            Task {
                var state = Payload([UInt8](repeating: UInt8(number), count: number * 10 << 20))
                for await event in program.events {
                    if case .stateWanted(let question) = event { question.answer(state) }
                    if case .wentBack(let past) = event { state = past }
                }
            }
        }
        var snapshot: ProgramSnapshot?
        _ = try await eventually {
            snapshot = try? await programs[0].snapshot()
            return snapshot?.processes.count == 3
        }
        let whole = try #require(snapshot)
        #expect(whole.stateBytes == 60 << 20 && whole["2"]?.state.bytes.allSatisfy { $0 == 2 } == true)
        // On a busy machine somebody may be missed for a while.
        #expect(try await eventually { (try? await programs[2].goBack(to: whole)) != nil })
        _ = try await eventually {
            snapshot = try? await programs[1].snapshot()
            return snapshot != nil
        }
        #expect(snapshot?.processes == whole.processes)
        for program in programs { await program.close() }
    }
}
