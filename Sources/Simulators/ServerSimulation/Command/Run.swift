import Automata
import Glibc

/// One seed: a cluster bootstraps, goes through a few procedures under load, and must be whole again after each.
@Simulated enum Run {
    /// The exit code of a seed that `--only-seeds-with` leaves out.
    nonisolated static let skippedCode: Int32 = 77

    static func perform(_ settings: SweepSettings) async {
        World.begin(settings)
        let procedures: [Procedure] = (0..<(settings.procedureCount ?? World.random.number(in: 1...3))).map {
            _ in
            World.random.element(settings.procedures)
        }
        let site = Site(SitePlan(for: procedures))
        var drawn: [String] = procedures.map(\.rawValue) + site.plan.clientAPIs.map(\.rawValue)
        if site.plan.hasAuditFile { drawn.append(SweepSettings.auditFile) }
        guard settings.required.allSatisfy(drawn.contains) else { exit(skippedCode) }
        await site.bootstrap()
        for procedure: Procedure in procedures {
            await World.wait(World.span(milliseconds: 0...2000))
            World.trace("procedure: \(procedure.rawValue)")
            await site.perform(procedure)
            await site.awaitHealth()
            await site.meetOtherClusters()
        }
        await site.expectWALsToRotate()
        await site.workload.expectWatchersToCatchUp()
        await site.workload.expectProbesToSucceed()
        World.finish(
            "\(World.fingerprint.description.prefix(12)) \(World.now.since(.zero).wholeSeconds) s, "
                + "\(site.plan.size) servers, \(SweepSettings.names(site.plan.clientAPIs)), "
                + "\(site.workload.summary): \(SweepSettings.names(procedures, " "))",
            code: 0)
    }
}
