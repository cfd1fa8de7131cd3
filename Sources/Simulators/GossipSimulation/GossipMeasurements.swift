import Automata
import Gossip

/// The results of a `GossipExperiment`.
package struct GossipMeasurements: Sendable {
    /// The spans count from the crash, and only healthy members count as observers.
    private struct Crash {
        var time: Instant?
        var firstSuspicion: TimeSpan?
        var firstDetection: TimeSpan?
        var fullDissemination: TimeSpan?
        /// The number of observers that consider the member dead.
        var informed: Int = 0
    }

    private let experiment: GossipExperiment
    private var crashes: [Crash]
    /// How often any member declared one dead that was neither slow nor crashed. One rumor that reaches the whole
    /// pool counts once per member.
    package private(set) var falsePositives: Int = 0
    private var falsePositivesAtHealthy: Int = 0
    private var slowDeclaredDead: Int = 0
    private var traffic: (datagrams: Int, datagramBytes: Int, streamBytes: Int) = (0, 0, 0)

    init(_ experiment: GossipExperiment) {
        self.experiment = experiment
        crashes = [Crash](repeating: Crash(), count: experiment.crashes)
    }

    package var crashesKnownToAll: Int { crashes.count { $0.informed == experiment.healthyMembers } }

    mutating func recordCrash(of member: Int, at now: Instant) { crashes[member].time = now }

    mutating func recordTraffic(of pool: SimulatedPool) {
        traffic = (pool.datagrams, pool.datagramBytes, pool.streamBytes)
    }

    mutating func record(_ event: GossipEvent, by observer: Int, at now: Instant) {
        let subject: Int
        switch event {
        case .suspected(let node), .failed(let node), .joined(let node):
            subject = SimulatedPool.member(at: node.address)
        default: return
        }
        let slow: Range<Int> = crashes.count..<crashes.count + experiment.slowMembers
        let elapsed: TimeSpan? = subject < crashes.count ? crashes[subject].time.map(now.since) : nil
        if case .failed = event, elapsed == nil {
            if slow.contains(subject) {
                slowDeclaredDead += 1
            } else {
                falsePositives += 1
                if observer >= slow.upperBound { falsePositivesAtHealthy += 1 }
            }
        }
        guard subject < crashes.count, observer >= slow.upperBound else { return }
        var crash: Crash = crashes[subject]
        switch event {
        case .suspected: crash.firstSuspicion = crash.firstSuspicion ?? elapsed
        case .failed:
            crash.informed += 1
            crash.firstDetection = crash.firstDetection ?? elapsed
        default: crash.informed -= 1
        }
        crash.fullDissemination = crash.informed == experiment.healthyMembers ? elapsed : nil
        crashes[subject] = crash
    }

    package var rows: [(name: String, value: String)] {
        let memberSeconds: Int = crashes.reduce((experiment.members - crashes.count) * experiment.seconds) {
            $0 + Int($1.time?.since(.zero).wholeSeconds ?? 0)
        }
        return [
            ("crashes known to all healthy members", "\(crashesKnownToAll) of \(crashes.count)"),
            ("first suspicion, mean (max)", Self.summary(crashes.compactMap(\.firstSuspicion))),
            ("first declared dead, mean (max)", Self.summary(crashes.compactMap(\.firstDetection))),
            ("known to all, mean (max)", Self.summary(crashes.compactMap(\.fullDissemination))),
            ("false positives", "\(falsePositives)"),
            ("false positives at healthy members", "\(falsePositivesAtHealthy)"),
            ("slow members declared dead", "\(slowDeclaredDead)"),
            ("datagrams per member and second", Self.quotient(traffic.datagrams, memberSeconds)),
            ("UDP bytes per member and second", "\(traffic.datagramBytes / memberSeconds)"),
            ("TCP bytes per member and second", "\(traffic.streamBytes / memberSeconds)"),
        ]
    }

    private static func summary(_ spans: [TimeSpan]) -> String {
        let milliseconds: [Int] = spans.map { Int($0.nanoseconds / 1_000_000) }
        guard let longest = milliseconds.max() else { return "-" }
        return "\(quotient(milliseconds.reduce(0, +), 1000 * spans.count)) s (\(quotient(longest, 1000)))"
    }

    private static func quotient(_ dividend: Int, _ divisor: Int) -> String {
        let tenths: Int = (10 * dividend + divisor / 2) / divisor
        return "\(tenths / 10).\(tenths % 10)"
    }
}
