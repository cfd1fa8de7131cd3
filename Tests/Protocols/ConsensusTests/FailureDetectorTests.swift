import Automata
import Consensus
import Simulation
import Testing

@Suite("Failure detectors") struct FailureDetectorTests {
    /// What four of them made of a minute in which one crashed after a quarter, and the network lost and held up much for a third.
    private struct Minute {
        private(set) var detectors: [FailureDetector?] = []
        private(set) var names: [ProcessID] = []
        /// When somebody was last suspected, trusted or followed.
        private(set) var lastChange = Instant.zero
        /// How often somebody was suspected who was there.
        private(set) var mistakes = 0

        init(_ kind: FailureDetector.Kind, timeout: TimeSpan, crashing victim: Int, seed: UInt64) {
            var mix = FaultMix()
            mix.network.delay = Delay(
                least: .milliseconds(1), usual: .milliseconds(20), spikesPPM: 100_000, spike: .seconds(2))
            mix.network.lossPPM = 200_000
            var cluster = ParticipantCluster<FailureDetector>(
                (1...4).map { ProcessID($0) }, mix: mix, seed: seed, hasFounder: false
            ) {
                FailureDetector(
                    process: $0.process, processes: [$0.process] + $0.contacts, kind: kind,
                    interval: .milliseconds(50), timeout: timeout)
            }
            names = cluster.machines
            cluster.start()
            cluster.startFaults()
            for second in 0..<60 {
                if second == 15 { cluster.crash(victim) }
                if second == 20 { cluster.stopFaults() }
                cluster.wake(after: .seconds(1))
                while let isWake = cluster.advance(), !isWake {
                    for (_, report) in cluster.takeReports() {
                        lastChange = cluster.simulated.now
                        guard case .suspected(let other) = report else { continue }
                        if other != names[victim] || second < 15 { mistakes += 1 }
                    }
                }
            }
            detectors = cluster.machines.map { cluster.simulated.inspect($0) { $0.process } }
        }
    }

    @Test(
        "eventually perfect: once delays have a bound exactly the crashed are suspected, and all follow one",
        arguments: 1...12)
    func eventuallyPerfect(seed: Int) {
        let victim = seed % 4
        let minute = Minute(
            .eventuallyPerfect(growth: .milliseconds(30)), timeout: .milliseconds(60), crashing: victim,
            seed: UInt64(seed))
        #expect(minute.mistakes > 0, "nothing went wrong before")
        #expect(minute.detectors[victim] == nil)
        for case let detector? in minute.detectors {
            #expect(detector.suspected == [minute.names[victim]])
            #expect(detector.leader == minute.names[victim == 0 ? 1 : 0])
        }
        #expect(minute.lastChange < Instant(nanoseconds: 40_000_000_000), "\(minute.lastChange)")
    }

    @Test("perfect, where its timeout is longer than an interval and a delay: never wrong, and final")
    func perfect() {
        for seed in 1...10 as ClosedRange<UInt64> {
            // The time from one heartbeat to the next is at most the interval and the longest delay of them.
            let minute = Minute(.perfect, timeout: .seconds(3), crashing: 2, seed: seed)
            for case let detector? in minute.detectors { #expect(detector.suspected == [minute.names[2]]) }
            #expect(minute.mistakes == 0)
        }
    }

    @Test("a perfect one does not take a suspicion back, an eventually perfect one does and waits longer")
    func mistakes() {
        let names = [ProcessID(1), ProcessID(2)]
        func run(_ kind: FailureDetector.Kind) -> [FailureDetector.Output] {
            var detector = FailureDetector(
                process: names[1], processes: names, kind: kind, interval: .milliseconds(10),
                timeout: .milliseconds(30))
            var outputs: [FailureDetector.Output] = []
            detector.step(.start, at: .zero, into: &outputs)
            outputs.removeAll()
            detector.step(.timerFired(.timeout(names[0])), at: .zero, into: &outputs)
            detector.step(.received(.init(), from: names[0]), at: .zero, into: &outputs)
            return outputs
        }
        #expect(run(.perfect) == [.report(.suspected(names[0])), .report(.follows(names[1]))])
        #expect(
            run(.eventuallyPerfect(growth: .milliseconds(5))) == [
                .report(.suspected(names[0])), .report(.follows(names[1])), .report(.trusted(names[0])),
                .setTimer(.timeout(names[0]), after: .milliseconds(35) ... .milliseconds(35)),
                .report(.follows(names[0])),
            ])
    }
}
