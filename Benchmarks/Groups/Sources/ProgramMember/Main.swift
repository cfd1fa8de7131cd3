import Foundation
import Hosting

/// A process of a program that passes money to others as fast as its channels take it, with a large state beside its balance.
///
///     program-member NAME LISTEN SEED,… COUNT BYTES SECONDS [PAUSE]
///
/// Prints how much has come every tenth of a second, with the time; the one that takes snapshots also when each began and ended, and
/// how much money it holds. The process that is given PAUSE takes the snapshots, and waits that many seconds before each.
@main
enum Main {
    static let firstBalance = 1_000_000

    static func main() async throws {
        let words = CommandLine.arguments
        guard words.count >= 7, let address = HostAddress(words[2]), let count = Int(words[4]),
            let bytes = Int(words[5]), let seconds = Double(words[6])
        else {
            print("usage: program-member NAME LISTEN SEED,… COUNT BYTES SECONDS [PAUSE]")
            exit(2)
        }
        let seeds = words[3].split(separator: ",").compactMap { HostAddress(String($0)) }
        var (settings, process) = (
            HostSettings(cluster: "bank", listening: address), RecoverableProcess.Settings()
        )
        settings.name = words[1]
        // Many share few processors, and are not to be taken for gone.
        process.monitoring.timeout = .seconds(20)
        let program = try await Program.join(settings, seeds: seeds, process: process)
        let branch = Branch(program, name: words[1], others: count - 1, stateBytes: bytes)
        let tasks = [
            Task { await branch.listen() }, Task { await branch.trade() }, Task { await branch.tell() },
        ]
        try await branch.waitForOthers()
        let end = ContinuousClock.now + .seconds(seconds)
        if words.count > 7, let pause = Double(words[7]) {
            // The rate without a snapshot is measured between two of them.
            var attempts = 0
            while ContinuousClock.now < end || attempts < 2 {
                attempts += 1
                try await Task.sleep(for: .seconds(pause))
                let began = Date().timeIntervalSince1970
                guard let snapshot = try? await program.snapshot() else {
                    print("none: somebody came or went")
                    continue
                }
                print("snapshot \(began) \(Date().timeIntervalSince1970) \(Branch.money(in: snapshot))")
            }
            // One more count is printed after the last snapshot.
            try await Task.sleep(for: .milliseconds(200))
        } else {
            // The process that takes the snapshots leaves first, so that its last one is complete.
            try await branch.waitForDeparture()
        }
        for task in tasks { task.cancel() }
        await program.close()
    }
}

actor Branch {
    private let program: Program
    private let name: String
    private let count: Int
    private var state: [UInt8]
    private var balance = Main.firstBalance
    private var others: [Program.Peer] = []
    private var received = 0
    private var sent = 0

    init(_ program: Program, name: String, others count: Int, stateBytes: Int) {
        (self.program, self.name, self.count) = (program, name, count)
        state = [UInt8](repeating: 7, count: stateBytes)
    }

    func waitForOthers() async throws {
        while others.count < count { try await Task.sleep(for: .milliseconds(20)) }
    }

    func waitForDeparture() async throws {
        while others.count == count { try await Task.sleep(for: .milliseconds(100)) }
    }

    func listen() async {
        for await event in program.events {
            switch event {
            case .installed(let all): others = all.filter { $0.name != name }
            case .received:
                balance += 1
                received += 1
            case .stateWanted(let question):
                let balance = balance
                state.withUnsafeMutableBytes { $0.storeBytes(of: balance, as: Int.self) }
                question.answer(Payload(state))
            case .wentBack, .waits, .excluded: break
            }
        }
    }

    /// A coin at a time.
    func trade() async {
        let coin = Payload([UInt8](repeating: 1, count: 100))
        while !Task.isCancelled {
            guard others.count == count, balance > 0, let other = others.randomElement() else {
                try? await Task.sleep(for: .milliseconds(1))
                continue
            }
            // Events have their turn on the actor as well; and not between a coin's leaving the balance and its being sent.
            sent += 1
            if sent % 32 == 0 { await Task.yield() }
            balance -= 1
            guard (try? await program.send(coin, to: other)) != nil else { return }
        }
    }

    func tell() async {
        while (try? await Task.sleep(for: .milliseconds(100))) != nil {
            print("received \(Date().timeIntervalSince1970) \(received)")
        }
    }

    static func money(in snapshot: ProgramSnapshot) -> Int {
        snapshot.processes.reduce(0) { sum, process in
            sum + process.messages.count
                + process.state.bytes.withUnsafeBytes { $0.loadUnaligned(as: Int.self) }
        }
    }
}
