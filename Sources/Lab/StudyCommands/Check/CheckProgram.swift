import Glibc
import ModelChecking
import Models
import TextForms

/// Runs what a command line of checks asks for and says how it ended.
struct CheckProgram {
    /// Writes a line of the result.
    private let say: (String) -> Void
    private let isInterrupted: @Sendable () -> Bool

    enum ExitCode {
        static let holds: Int32 = 0
        static let violated: Int32 = 1
        static let boundReached: Int32 = 3
        /// What was found so far has been said.
        static let interrupted = Interrupt.exitCode
    }

    /// `isInterrupted` is asked while a search goes on: once it says yes, what was found so far is said.
    init(
        say: @escaping (String) -> Void, isInterrupted: @escaping @Sendable () -> Bool = { false }
    ) {
        self.say = say
        self.isInterrupted = isInterrupted
    }

    /// `arguments` without the name of the program. The result is the exit code.
    func run(_ arguments: [String]) -> Int32 {
        if arguments.asksForHelp {
            say(CheckArguments.usage)
            return ExitCode.holds
        }
        do {
            return try check(arguments[...])
        } catch {
            return OptionError.refuse(error, command: "check", complain: Terminal.complain)
        }
    }

    private func check(_ arguments: ArraySlice<String>) throws -> Int32 {
        guard let name = arguments.first, !name.hasPrefix("-") else {
            throw OptionError(
                "expected a model: \(ModelCatalogue.entries.map(\.name).joined(separator: ", "))")
        }
        let entry = name == "counts" ? nil : try ModelCatalogue.check(name: name)
        var parsed = CheckArguments(workers: Machine.cores, memoryBytes: Machine.memoryBytes / 4 * 3)
        try CheckArguments.table(for: entry?.parameters ?? []).parse(arguments.dropFirst(), into: &parsed)
        var options = parsed.options
        options.isInterrupted = isInterrupted
        guard entry != nil else {
            let comparison = KnownCounts.Comparison(options, showsProgress: parsed.showsProgress)
            return comparison.run(printsJSON: parsed.printsJSON, say: say)
        }
        let model = try ModelCatalogue.model(name, typed: parsed.parameters)
        let run = TimedCheck(model, options, showsProgress: parsed.showsProgress)
        if parsed.printsJSON { say(run.json(withSteps: parsed.printsSteps)) } else { run.lines.forEach(say) }
        return run.isInterrupted ? ExitCode.interrupted : exitCode(run.report.verdict)
    }

    private func exitCode(_ verdict: CheckReport.Verdict) -> Int32 {
        switch verdict {
        case .holds: ExitCode.holds
        case .violated: ExitCode.violated
        case .boundReached: ExitCode.boundReached
        }
    }
}

/// What the operating system says about the machine.
enum Machine {
    static var cores: Int { max(1, Int(sysconf(Int32(_SC_NPROCESSORS_ONLN)))) }
    static var memoryBytes: Int {
        Int(sysconf(Int32(_SC_PHYS_PAGES))) * Int(sysconf(Int32(_SC_PAGESIZE)))
    }
}
