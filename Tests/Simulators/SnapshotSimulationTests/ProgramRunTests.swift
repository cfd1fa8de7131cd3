import RollbackRecovery
import SnapshotSimulation
import Testing

@Suite("Programs that go back to their snapshots") struct ProgramRunTests {
    /// A few of what `simulate programs` runs.
    @Test(
        "whoever crashes, every snapshot of the whole program holds what it began with, and so does the program in the end"
    )
    func sweep() {
        var sweep = ProgramSweep()
        var lines: [String] = []
        #expect(sweep.run(count: 20) { lines.append($0) }, "\(lines.joined(separator: "\n"))")
        print(lines.last ?? "")
        // Runs in which nothing of interest happens would prove nothing.
        #expect(sweep.total.crashes > 5 && sweep.total.exclusions > 5 && sweep.total.returns > 20)
        #expect(sweep.total.witnesses > 100 && sweep.total.messagesInChannels > 1_000)
    }

    /// A few of what `simulate programs --interruption every` runs.
    @Test(
        "whoever crashes while a program goes back, and at whichever step, in the end it has what it began with"
    )
    func interruptions() {
        var sweep = ProgramSweep()
        var lines: [String] = []
        for number in stride(from: 0, to: 250, by: 49) {
            sweep.interruptions = .one(number)
            #expect(sweep.run(count: 1) { lines.append($0) }, "\(lines.joined(separator: "\n"))")
        }
        // One for whose sake all go back, and one meanwhile.
        #expect(sweep.total.crashes == 2 * sweep.runs && sweep.total.returns >= sweep.runs)
    }

    @Test("without its rules it is refuted", arguments: RecoverableProcess.Flaw.allCases)
    func flaws(flaw: RecoverableProcess.Flaw) {
        var sweep = ProgramSweep()
        sweep.flaw = flaw
        var lines: [String] = []
        let isRefuted = (1...25).contains { seed in !sweep.run(count: 1, from: seed) { lines.append($0) } }
        #expect(isRefuted, "\(lines.last ?? "")")
    }

    @Test("the same seed gives the same run")
    func sameSeed() {
        let first = ProgramRun.run(.init(seed: 5))
        #expect(first == ProgramRun.run(.init(seed: 5)) && first.hash != ProgramRun.run(.init(seed: 6)).hash)
    }
}
