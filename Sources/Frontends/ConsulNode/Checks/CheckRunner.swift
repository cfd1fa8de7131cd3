import Automata
import Coordination
import NIOCore
import Synchronization
import TextForms

/// Runs the probes of a node's checks when they are due, and reports the changes that follow from them.
final class CheckRunner: Sendable {
    typealias ScriptRule = @Sendable (CatalogCheck) -> Bool
    typealias AliasResolver = @Sendable (AliasProbe, CatalogCheck) -> EventLoopFuture<Probe.Result>

    private static let scriptRefusal = Probe.Result(
        status: CatalogCheck.critical,
        output:
            "This agent does not run the script, because script checks are disabled or it was not registered here"
    )

    private let schedule: Mutex<CheckSchedule> = Mutex(CheckSchedule())
    private let loop: any EventLoop
    private let mayRun: ScriptRule
    private let resolve: AliasResolver
    private let report: @Sendable (NodeChange) -> Void

    init(
        on loop: any EventLoop, mayRun: @escaping ScriptRule, resolve: @escaping AliasResolver,
        report: @escaping @Sendable (NodeChange) -> Void
    ) {
        (self.loop, self.mayRun, self.resolve, self.report) = (loop, mayRun, resolve, report)
    }

    private var now: Instant { Instant(nanoseconds: loop.now.uptimeNanoseconds) }

    func update(_ checks: [CatalogCheck]) { schedule.withLock { $0.update(checks, at: now) } }

    func runDue() {
        let (ended, due) = schedule.withLock { ($0.endedServices(at: now), $0.takeDue(at: now)) }
        for service in ended { report(.removeService(service)) }
        for check in due {
            guard let definition = try? JSONReader.value(in: Array(check.probe.utf8)),
                let probe = try? Probe(definition)
            else { continue }
            run(probe, of: check).whenComplete { [self] (outcome: Result<Probe.Result, any Error>) in
                guard case .success(let result) = outcome else {
                    return schedule.withLock { $0.onNoResult(of: check.id) }
                }
                let update: Probe.Result? = schedule.withLock { $0.onResult(result, of: check.id, at: now) }
                if let update {
                    report(.update(check: check.id, status: update.status, output: update.output))
                }
            }
        }
    }

    private func run(_ probe: Probe, of check: CatalogCheck) -> EventLoopFuture<Probe.Result> {
        switch probe.way {
        case .script where !mayRun(check):
            loop.makeSucceededFuture(Self.scriptRefusal)
        case .alias(let alias): resolve(alias, check)
        default: probe.run(on: loop)
        }
    }
}
