import Automata
import Paxos
import Simulation

/// One kind of fault or hardship in a run of members: a row of the table `all`. The run, the statistics, the
/// shrinker and the command line all read that table.
///
/// A row never changes, and its key path captures nothing, so threads may share it.
package struct MemberFault: Hashable, @unchecked Sendable {
    /// How a fault strikes that the run itself brings about.
    struct Strike {
        /// The mean time between two; nil when the run has none.
        let gap: (MemberPlan) -> TimeSpan?
        /// Returns the time until its next step, or nil to leave that to chance.
        let hit: (inout MemberRun) throws(Violation) -> TimeSpan?
    }

    /// As on a command line.
    package let name: String
    /// Takes the fault out of a run, whose other parts stay as they were drawn.
    let remove: (inout MemberPlan) -> Void
    var strike: Strike?
    var count: (title: String, path: KeyPath<SimulatedCluster<MemberHost>.Counts, Int>)?

    package static func named(_ name: String) -> MemberFault? { all.first { $0.name == name } }

    package static func == (a: MemberFault, b: MemberFault) -> Bool { a.name == b.name }
    package func hash(into hasher: inout Hasher) { hasher.combine(name) }

    /// The rows of every simulation, then those that only members have.
    package static let all = Fault<MemberHost>.all.map(MemberFault.init) + ofMembers

    private static let ofMembers: [MemberFault] = [
        MemberFault(name: "full-stores", remove: { $0.fillsStores = false }),
        MemberFault(
            name: "quotas",
            remove: { plan in
                plan.hasQuota = false
                plan.host.member.limits.quotaBytes = 0
            }),
        MemberFault(name: "stops", remove: { $0.stopsMembers = false }),
        MemberFault(name: "slow-applying", remove: { $0.host.applyDelay = .zero }),
        MemberFault(name: "other-threads", remove: { $0.host.awayPerMille = 0 }),
        MemberFault(
            name: "small-limits",
            remove: { plan in
                plan.host.replica.entriesInFlightLimit = 1_000
                plan.host.replica.unappliedEntriesLimit = 1_000
                plan.host.member.pendingRequestLimit = 1_000
                if plan.protocolStress == nil { plan.host.replica.batchBytesLimit = 1 << 20 }
            }),
        MemberFault(name: "learners", remove: { $0.removeLearners() }),
        MemberFault(
            name: "member-changes", remove: { $0.troubles.changes = .none },
            strike: Strike(
                gap: { $0.troubles.changes == .none ? nil : $0.troubles.changeGap },
                hit: { run throws(Violation) in
                    try run.changeMembers()
                    return nil
                })),
        MemberFault(
            name: "lost-disks", remove: { $0.troubles.lossGap = nil },
            strike: Strike(gap: { $0.troubles.lossGap }, hit: { $0.loseDisk() }),
            count: ("disks or logs or stores lost", \.wipes)),
        MemberFault(
            name: "damaged-logs", remove: { $0.troubles.damageGap = nil },
            strike: Strike(
                gap: { $0.troubles.damageGap },
                hit: { run throws(Violation) in try run.damageLog() })),
        MemberFault(
            name: "damaged-stores", remove: { $0.troubles.storeDamageGap = nil },
            strike: Strike(
                gap: { $0.troubles.storeDamageGap },
                hit: { run in
                    run.damageStore()
                    return nil
                })),
        MemberFault(
            name: "spared-quorums", remove: { $0.protocolStress?.shelterGap = nil },
            strike: Strike(
                gap: { $0.protocolStress?.shelterGap },
                hit: { run throws(Violation) in try run.onShelterTime() })),
        MemberFault(name: "handovers", remove: { $0.protocolStress?.handoversPerMille = 0 }),
        MemberFault(name: "hung-transfers", remove: { $0.host.transfers?.hangsPerMille = 0 }),
        MemberFault(name: "cell-clients", remove: { $0.cell.clients = 0 }),
        MemberFault(
            name: "divergent-stores", remove: { $0.divergence?.gap = nil },
            strike: Strike(
                gap: { $0.divergence?.gap },
                hit: { run in
                    run.strikeStores()
                    return nil
                })),
        MemberFault(name: "trial-starts", remove: { $0.makesTrialStarts = false }),
        MemberFault(
            name: "rollbacks", remove: { $0.rollbacks = nil },
            strike: Strike(gap: { $0.rollbacks?.gap }, hit: { run throws(Violation) in try run.rollBack() })),
    ]
}

extension MemberFault {
    /// The cluster strikes and heals this fault by itself.
    fileprivate init(_ fault: Fault<MemberHost>) {
        self.init(name: fault.name, remove: { fault.remove(&$0.mix) }, count: fault.count)
    }
}
