import CSimulatedLibc
import FileAccess
import Glibc
import TextForms

/// `synod-sim`, which runs each seed in a process and a directory of its own.
package struct Sweep {
    private static var usage: String {
        """
        usage: synod-sim [options]

        Run clusters of unmodified servers on simulated machines, with clients, faults
        and operators' procedures. See docs/internals/simulator.md.

        \(SweepSettings.options.help)
        """
    }

    private let settings: SweepSettings
    private let programs: GuestPrograms
    private var running: [pid_t: (job: Int, seed: UInt64, directory: RunDirectory)] = [:]
    private var passed: Int = 0
    private var failed: Int = 0
    private var skipped: Int = 0

    package static func main() -> Never {
        let arguments: [String] = Array(CommandLine.arguments.dropFirst())
        if arguments.first == LibraryContender.command { LibraryContender.main(Array(arguments.dropFirst())) }
        let complain: (String) -> Void = { StandardStreams.write(Array("\($0)\n".utf8), to: STDERR_FILENO) }
        exit(
            SweepSettings.options.run(
                "synod-sim", usage: usage, arguments, SweepSettings(), { print($0) }, complain
            ) {
                settings, _ in
                if let job: Int = settings.job {
                    sim_use_one_cpu(Int32(clamping: job))
                    signal(SIGPIPE, SIG_IGN)
                    Simulated.run { await Run.perform(settings) }
                }
                var sweep = Sweep(settings: settings, programs: try GuestPrograms(settings))
                return try sweep.run()
            })
    }

    private func checkSetup() throws(OptionError) {
        guard access(settings.server, X_OK) == 0 else {
            throw OptionError("\(settings.server) is not executable")
        }
        guard UInt64(settings.seeds - 1) <= .max - settings.firstSeed else {
            throw OptionError("the last seed would exceed \(UInt64.max)")
        }
        guard !settings.procedures.isEmpty else { throw OptionError("no procedure is left to draw") }
        let trial = try RunDirectory(programs)
        defer { trial.remove() }
        guard try trial.canPreloadLibrary() else {
            throw OptionError("\(settings.library) cannot be preloaded into \(settings.server)")
        }
    }

    private mutating func run() throws(OptionError) -> Int32 {
        try checkSetup()
        Interruption.install()
        sim_adopt_orphans()
        if sim_fix_addresses() == 0 {
            print("warning: address space randomization cannot be turned off, so a seed may not replay")
        }
        for offset: Int in 0..<settings.seeds {
            while running.count == settings.jobs { awaitOne() }
            guard failed < settings.maxFailures else { break }
            try start(settings.firstSeed + UInt64(offset))
        }
        while !running.isEmpty { awaitOne() }
        guard passed + failed > 0 else {
            throw OptionError("none of these seeds draws what --only-seeds-with names")
        }
        if skipped > 0 { print("\(skipped) skipped") }
        var usage = rusage()
        getrusage(RUSAGE_CHILDREN.rawValue, &usage)
        let milliseconds: Int = [usage.ru_utime, usage.ru_stime].reduce(0) {
            $0 + $1.tv_sec * 1000 + $1.tv_usec / 1000
        }
        print(
            "\(milliseconds / (passed + failed)) ms of CPU time per seed\n\(passed) passed, \(failed) failed")
        return failed == 0 ? 0 : 1
    }

    private mutating func start(_ seed: UInt64) throws(OptionError) {
        let directory = try RunDirectory(programs)
        let job: Int = (0...).first { number in !running.values.contains { $0.job == number } } ?? 0
        var single: SweepSettings = settings
        single.firstSeed = seed
        var arguments: [String] = single.runArguments + ["--job=\(job + Int(getpid()))"]
        if settings.traces { arguments.append("--trace") }
        if !settings.required.isEmpty {
            arguments.append("--only-seeds-with=\(settings.required.joined(separator: ","))")
        }
        let id: pid_t = try Subprocess.start(
            arguments, environment: Subprocess.inherited(["LLVM_PROFILE_FILE"]), in: directory.path)
        running[id] = (job, seed, directory)
    }

    private mutating func awaitOne() {
        var status: Int32 = 0
        let id: pid_t = wait(&status)
        if Interruption.signal != 0 { abandonRuns(ended: id) }
        guard let (_, seed, directory) = running.removeValue(forKey: id) else { return }
        let isSkipped: Bool = status >> 8 == Run.skippedCode
        if status == 0 { passed += 1 } else if isSkipped { skipped += 1 } else { failed += 1 }
        if status & 0x7F != 0 {
            print("seed \(seed): FAILED: the simulator has crashed with signal \(status & 0x7F)")
        }
        if isSkipped { directory.remove() } else { dispose(of: directory, seed: seed) }
    }

    /// Guests exit when their run has, and may create files until then.
    private func abandonRuns(ended: pid_t) -> Never {
        for id: pid_t in running.keys where id != ended { kill(id, SIGKILL) }
        while wait(nil) > 0 {}
        for (_, seed, directory) in running.values { dispose(of: directory, seed: seed) }
        print("interrupted: \(passed) passed, \(failed) failed")
        exit(128 + Interruption.signal)
    }

    private func dispose(of directory: RunDirectory, seed: UInt64) {
        guard settings.keepsFiles else { return directory.remove() }
        print("the files of seed \(seed) are in \(directory.path)")
    }
}
