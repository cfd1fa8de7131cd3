import Automata
import Gossip

/// Measures the failure detector in a pool where some members crash and others stall repeatedly.
///
/// The members that crash have the lowest numbers, and the slow ones follow. The rest are called healthy.
package struct GossipExperiment: Sendable {
    package var members: Int = 1000
    package var lossPercent: Int = 5
    package var seconds: Int = 180
    /// They are spread evenly over the first half of the run.
    package var crashes: Int = 20
    /// They all stall at once for `stallSeconds`, after each `gapSeconds` of normal operation.
    package var slowMembers: Int = 8
    package var stallSeconds: Int = 16
    package var gapSeconds: Int = 4
    package var seed: UInt64 = 1

    package init() {}

    /// Must be positive.
    package var healthyMembers: Int { members - crashes - slowMembers }

    package func run(usesLifeguard: Bool) -> GossipMeasurements {
        var settings = GossipSettings()
        settings.usesLifeguard = usesLifeguard
        var pool = SimulatedPool(members: members, settings: settings, seed: seed)
        pool.lossPercent = lossPercent
        var measurements = GossipMeasurements(self)
        for second in 0..<seconds {
            for member in 0..<crashes where (member + 1) * (seconds / 2) / crashes == second {
                pool.crash(member)
                measurements.recordCrash(of: member, at: pool.now)
            }
            if second % (stallSeconds + gapSeconds) == gapSeconds {
                for slow in 0..<slowMembers {
                    pool.stall(crashes + slow, for: .seconds(UInt64(stallSeconds)))
                }
            }
            pool.run(until: pool.now + .seconds(1)) { step, pool in
                for case .report(let event) in step.outputs {
                    measurements.record(event, by: step.member, at: pool.now)
                }
            }
        }
        measurements.recordTraffic(of: pool)
        return measurements
    }
}
