import GroupSimulation
import Lab
import TextForms

/// `simulate multicast`: seeds of each kind of multicast.
struct MulticastProgram {
    static var usage: String {
        """
        usage: simulate multicast [--kind KIND] [--runs COUNT --from N | --seed N]
                                  [--trace]
               simulate multicast [--kind KIND] --soak N [--seed N]
               simulate multicast --kind KIND --judge FILE,FILE…

        Simulate the multicast and group membership protocols and check their
        guarantees, or check the records that the members of a real group wrote.

        options:
        \(table.help)

        Exit codes: 0 all guarantees hold, 1 a guarantee is violated, 2 invalid command
        line or unreadable file.
        """
    }

    private let say: (String) -> Void
    private let complain: (String) -> Void

    init(say: @escaping (String) -> Void, complain: @escaping (String) -> Void) {
        self.say = say
        self.complain = complain
    }

    private struct Settings {
        var kinds = MulticastKind.allCases
        var runs = 100
        var first: UInt64 = 1
        var printsTrace = false
        /// The number of multicasts in one long run.
        var soak: Int?
        /// The files of a real group.
        var judged: [String] = []
    }

    private static var table: OptionTable<Settings> {
        let count = OptionValue<Int>.number(1...999_999_999)
        let kinds: OptionValue<MulticastKind> = .choice(MulticastKind.allCases) { $0.name }
        let names: String = kinds.words.joined(separator: ", ")
        return OptionTable([
            .value("--kind", kinds, "Protocol to run (default: all): \(names).") { $0.kinds = [$1] },
            .value("--runs", count, "Number of runs for each protocol (default 100).") { $0.runs = $1 },
            .value("--from", .seed, "Seed of the first run (default 1).") { $0.first = $1 },
            .value("--seed", .seed, "Run only this seed.") { ($0.first, $0.runs) = ($1, 1) },
            .flag("--trace", "Print the full trace of each run.") { $0.printsTrace = true },
            .value("--soak", count, "Do one long run of N multicasts, and check that buffers stay bounded.") {
                $0.soak = $1
            },
            .value("--judge", .text("FILE,FILE"), "Check the records of a real group instead of simulating.")
            {
                $0.judged = $1.split(separator: ",").map(String.init)
            },
        ])
    }

    /// Exit codes: 0 every promise was kept, 1 one was broken, 2 wrong command line.
    func run(_ arguments: [String]) -> Int32 {
        Self.table.run("simulate multicast", usage: Self.usage, arguments, Settings(), say, complain) {
            settings, _ in
            if !settings.judged.isEmpty { return try judge(settings.judged, settings.kinds) }
            let verdicts = settings.kinds.map { kind in
                settings.soak.map { run(soak: $0, kind, seed: settings.first) }
                    ?? sweep(kind, settings.first, settings.runs, settings.printsTrace)
            }
            return verdicts.contains(false) ? 1 : 0
        }
    }

    private func run(soak multicasts: Int, _ kind: MulticastKind, seed: UInt64) -> Bool {
        let run = MulticastSoak(kind, multicasts: multicasts, seed: seed)
        say(
            "\(kind.name): \(multicasts) multicasts among \(MulticastSoak.members) members: \(run.delivered) "
                + "deliveries, \(run.refusals) times a sender had to wait; at most \(run.mostHeld) held by one member "
                + "(windows: \(MulticastSoak.members) of \(MulticastSoak.window)), \(run.messages) messages; "
                + "\(run.isComplete ? "everything arrived, in order" : "NOT everything arrived in order")"
        )
        return run.isComplete && run.mostHeld <= MulticastSoak.bound
    }

    private func judge(_ paths: [String], _ kinds: [MulticastKind]) throws(OptionError) -> Int32 {
        guard kinds.count == 1, case .views(let kind) = kinds[0] else {
            let names: String = GroupKind.allCases.map(\.rawValue).joined(separator: ", ")
            throw OptionError("--judge requires --kind with one of \(names)")
        }
        do {
            let recorded = try RecordedGroup(
                kind, files: paths.map { (name: $0, text: try FileText($0).text) })
            let violation = recorded.violation
            say(
                "\(kind.rawValue): \(recorded.processCount) processes, \(recorded.viewCount) views, "
                    + "\(recorded.multicasts) multicasts, \(recorded.deliveries) deliveries: "
                    + "\(violation ?? "every promise was kept")")
            return violation == nil ? 0 : 1
        } catch {
            complain("simulate multicast: \(error)")
            return 2
        }
    }

    private func sweep(_ kind: MulticastKind, _ first: UInt64, _ runs: Int, _ printsTrace: Bool) -> Bool {
        var (total, failures) = (RunTally.zero, 0)
        for seed in first..<first + UInt64(runs) {
            let run = kind.run(seed: seed, keepsTrace: printsTrace)
            if printsTrace { run.trace.forEach(say) }
            total.messages += run.messages
            total.crashes += run.crashes
            total.refusals += run.refusals
            total.views += run.views
            total.mostHeld = max(total.mostHeld, run.mostHeld)
            if let violation = run.violation {
                failures += 1
                say("seed \(seed) fails: \(violation)")
                say("replay: synod simulate multicast --kind \(kind.name) --seed \(seed) --trace")
            }
        }
        let views = total.views > 0 ? "\(total.views) views, " : ""
        say(
            "\(kind.name): \(runs) runs, \(failures) failures; \(total.messages) messages, \(views)"
                + "\(total.crashes) crashes, \(total.refusals) times a sender had to wait, "
                + "at most \(total.mostHeld) held at once")
        return failures == 0
    }
}
