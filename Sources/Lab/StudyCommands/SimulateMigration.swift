import ClusterSimulation
import TextForms

/// `simulate migration`.
enum SimulateMigration {
    private struct Settings {
        var runs: Int = 1
        var first: UInt64 = 1
        var printsTrace: Bool = false
        /// Nil for a source that has a fence of its own.
        var product: FenceRun.Product?
    }

    private static var table: OptionTable<Settings> {
        OptionTable([
            .value("--runs", .number(1...999_999_999), "Number of runs (default 1).") { $0.runs = $1 },
            .value("--from", .seed, "Seed of the first run (default 1). Alias: --seed.") { $0.first = $1 }.or(
                "--seed"),
            .flag("--zookeeper", "Cut over from a model of ZooKeeper, with fence agents.") {
                $0.product = .zookeeper
            },
            .flag("--consul", "Cut over from a model of Consul, with fence agents.") { $0.product = .consul },
            .flag("--trace", "Print the full trace of the first run.") { $0.printsTrace = true },
        ])
    }

    private static var usage: String {
        """
        usage: simulate migration [--runs COUNT --from N | --seed N] [options]

        Simulate cutovers from a source that fails, with delayed requests and several
        followers at once. By default the source is an etcd or a Synod primary.

        options:
        \(table.help)
        """
    }

    /// Returns the exit code.
    static func run(_ arguments: [String], say: (String) -> Void, complain: (String) -> Void) -> Int32 {
        table.run("simulate migration", usage: usage, arguments, Settings(), say, complain) { settings, _ in
            var (failures, aborted, fences): (Int, Int, UInt64) = (0, 0, 0)
            for seed: UInt64 in (0..<UInt64(settings.runs)).lazy.map({ settings.first &+ $0 }) {
                var run: (any CutoverRun)?
                var failure: (any Error)?
                do {
                    run =
                        try settings.product.map { try FenceRun(seed: seed, product: $0) }
                        ?? MigrationRun(seed: seed)
                    try run?.run()
                } catch { failure = error }
                if settings.printsTrace, seed == settings.first { run?.trace.forEach(say) }
                if let failure { say("seed \(seed): \(failure)") }
                failures += failure == nil ? 0 : 1
                aborted += run?.isAborted == true ? 1 : 0
                fences += run?.fences ?? 0
            }
            say(
                "\(settings.runs) runs, \(failures) failures; \(fences) fences, \(aborted) aborted migrations"
            )
            return failures == 0 ? 0 : 1
        }
    }
}
