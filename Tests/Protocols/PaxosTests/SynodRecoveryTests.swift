import Automata
import ModelChecking
import Paxos
import Simulation
import Testing

/// The synod whose processes crash and come back with what they kept, in the checker and in the simulator.
@Suite("The synod and crashes") struct SynodRecoveryTests {
    /// Comes back without the part of its memory that the flaw names.
    private struct Forgetful: Participant, Hashable, CustomStringConvertible {
        typealias Message = SynodProcess.Message
        typealias Timer = SynodProcess.Timer
        typealias Request = SynodProcess.Request
        typealias Report = SynodProcess.Report
        typealias Kept = SynodMemory
        typealias Input = SynodProcess.Input
        typealias Output = SynodProcess.Output
        enum Flaw: Hashable, Sendable { case none, forgetsPromises, forgetsBallots }

        static let protocolVersion = SynodProcess.protocolVersion
        var synod: SynodProcess
        let flaw: Flaw
        var description: String { "\(synod.acceptor)" }

        mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
            synod.step(input, at: now, into: &outputs)
        }

        mutating func recover(_ kept: SynodMemory) {
            var kept = kept
            if flaw == .forgetsPromises { kept.acceptor = SynodAcceptor() }
            if flaw == .forgetsBallots { kept.ballot = .none }
            synod.recover(kept)
        }
    }

    /// Two processes, of which the first may begin a ballot in each life, for a value that it has never proposed, and may
    /// crash once.
    private func agrees(_ flaw: Forgetful.Flaw) -> Bool {
        let names = [ProcessID(1), ProcessID(2)]
        var options = SystemOptions()
        options.network = .everSent
        options.durability = .beforeAnythingElse
        options.crashes = 1
        options.mayCrash = [names[0]]
        let processes = names.map { name in
            let synod = SynodProcess(
                process: name, configuration: Configuration(voters: names),
                ballotLimit: name == names[0] ? 1 : 0)
            let checked = CheckedParticipant(
                Forgetful(synod: synod, flaw: flaw),
                wishes: { checked in
                    let mayPropose = name == names[0] && checked.process.synod.proposer == nil
                    return mayPropose ? [.propose(Payload("a")), .propose(Payload("b"))] : []
                }, remembers: { _ in false })
            return (name, checked)
        }
        let system = ProcessSystem(
            processes, options,
            properties: [
                .always("agreement") { view in
                    let decisions = (0...1).compactMap { view.process(at: $0).process.synod.decision }
                    return Set(decisions).count <= 1
                }
            ])
        return Checker(system).run().verdict == .holds
    }

    @Test("a ballot that is begun twice breaks agreement, and one that is kept is not")
    func ballots() {
        #expect(!agrees(.forgetsBallots))
        #expect(agrees(.none))
    }

    /// What three processes decide that crash again and again, and propose something new whenever they come back.
    private func decisions(_ flaw: Forgetful.Flaw, seed: UInt64) -> Set<Payload> {
        let machines = (1...3).map { ProcessID(UInt64($0)) }
        var mix = FaultMix()
        mix.network.lossPPM = 100_000
        mix.network.duplicationPPM = 50_000
        var cluster = ParticipantCluster<Forgetful>(machines, mix: mix, seed: seed, hasFounder: false) {
            let configuration = Configuration(voters: ([$0.process] + $0.contacts).sorted())
            return Forgetful(
                synod: SynodProcess(process: $0.process, configuration: configuration), flaw: flaw)
        }
        var random = SeededRandom(seed: seed)
        var decided: Set<Payload> = []
        cluster.start()
        cluster.startFaults()
        for beat in 0..<600 {
            for case (_, .decided(let value)) in cluster.pass(.milliseconds(10)) { decided.insert(value) }
            if beat == 500 { cluster.stopFaults() }
            if beat < 400, random.chance(200_000) {
                _ = cluster.restart(random.index(3), after: .milliseconds(random.below(50)))
            }
            _ = cluster.ask(.propose(Payload("\(beat)")), at: beat % 3)
        }
        let ends = machines.map { cluster.simulated.inspect($0) { $0.process.synod.decision } ?? nil }
        if flaw == .none { #expect(Set(ends) == Set(decided.map { $0 }), "seed \(seed)") }
        return decided
    }

    @Test("who crashes again and again keeps its promises, and all decide one value")
    func promises() {
        for seed in 1...60 as ClosedRange<UInt64> {
            #expect(decisions(.none, seed: seed).count == 1, "seed \(seed)")
        }
        #expect((1...60).contains { decisions(.forgetsPromises, seed: $0).count > 1 })
    }
}
