import Glibc
import SpaceTime
import TextForms

extension Explorer {
    /// Does what the program's arguments say, and ends the process: `serve`, which is the default, `check` or
    /// `steer`.
    ///
    /// Exit codes: 0, 1 where a property is broken, 2 for a wrong command line, 3 where the states were too
    /// many.
    public func main() -> Never {
        do {
            exit(try run(Array(CommandLine.arguments.dropFirst())) { print($0) })
        } catch {
            let line = Array("\(Self.program): \(error); see \(Self.program) --help\n".utf8)
            _ = write(STDERR_FILENO, line, line.count)
            exit(2)
        }
    }

    private static var usage: String {
        """
        usage: \(program) [serve] [--listen HOST:PORT]          open the model in a browser (127.0.0.1:8470)
               \(program) check [--out FILE]                    say what holds, and draw a counterexample or an example
               \(program) steer [--start N] [--steps N.N…] [--out FILE]
                                                    one run, and what may happen next
        FILE ends with \(DiagramFile.endings). --states N bounds each search.
        """
    }

    func run(_ arguments: [String], say: (String) -> Void) throws(ExplorationError) -> Int32 {
        if arguments.asksForHelp {
            say(Self.usage)
            return 0
        }
        let options: ExplorerArguments
        do { options = try ExplorerArguments(arguments) } catch { throw ExplorationError(error.description) }
        var explorer = self
        explorer.statesLimit = options.states ?? statesLimit
        if options.command == .serve { try explorer.serve(at: options.address) }
        let file = try options.out.map { path throws(ExplorationError) in try DiagramFile(path) }
        return try options.command == .check ? explorer.check(file, say) : explorer.steer(options, file, say)
    }

    private func check(_ file: DiagramFile?, _ say: (String) -> Void) throws(ExplorationError) -> Int32 {
        let check = check { false }
        let run = try diagram(of: check)
        try file?.write(run)
        (file == nil && run.isKept == false ? run.transcript : check.lines).forEach(say)
        let verdicts = check.findings.map(\.holds)
        return verdicts.contains(false) ? 1 : verdicts.contains(nil) ? 3 : 0
    }

    private func steer(
        _ options: ExplorerArguments, _ file: DiagramFile?, _ say: (String) -> Void
    ) throws(ExplorationError) -> Int32 {
        let model = try steered(start: options.start, steps: options.steps)
        let run = model.diagram
        try file?.write(run)
        (run.transcript + model.outlook(states: statesLimit) { false }).forEach(say)
        return run.isKept == false ? 1 : 0
    }
}
