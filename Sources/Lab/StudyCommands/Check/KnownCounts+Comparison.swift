import ModelChecking
import Models

extension KnownCounts {
    /// Checks one model after another, and compares each count with the known one.
    struct Comparison {
        private let options: CheckOptions
        private let showsProgress: Bool

        init(_ options: CheckOptions, showsProgress: Bool) {
            self.options = options
            self.showsProgress = showsProgress
        }

        /// Prints two lines for each model, or one line of JSON for all. Returns the exit code.
        func run(printsJSON: Bool, say: (String) -> Void) -> Int32 {
            var isSame: [Bool] = []
            var rows: [String] = []
            var isInterrupted = false
            for known in KnownCounts.all {
                guard let model = try? ModelCatalogue.model(known.model, known.parameters) else {
                    preconditionFailure("the catalogue does not have \(known.model) \(known.parameters)")
                }
                let run = TimedCheck(model, options, showsProgress: showsProgress)
                if run.isInterrupted {
                    isInterrupted = true
                    break
                }
                isSame.append(known.agrees(with: run.report))
                if printsJSON {
                    rows.append(known.json(run, isSame: isSame[isSame.count - 1]))
                } else {
                    known.lines(run, isSame: isSame[isSame.count - 1]).forEach(say)
                }
            }
            if printsJSON {
                say(
                    SpacedJSON.object([
                        ("agree", "\(!isSame.contains(false))"), ("checked", "\(isSame.count)"),
                        ("of", "\(KnownCounts.all.count)"),
                        ("counts", "[" + rows.joined(separator: ", ") + "]"),
                    ]))
            } else if isInterrupted {
                say("interrupted after \(isSame.count) of \(KnownCounts.all.count)")
            }
            if isSame.contains(false) { return CheckProgram.ExitCode.violated }
            return isInterrupted ? CheckProgram.ExitCode.interrupted : CheckProgram.ExitCode.holds
        }
    }

    private func lines(_ run: TimedCheck, isSame: Bool) -> [String] {
        let expected = "\(distinctStates)" + (depth.map { ", depth \($0)" } ?? "")
        return [
            "\(isSame ? "same" : "DIFFERENT") as \(source) (\(expected)): \(run.lines.last ?? "")",
            "    \(run.model.title)",
        ]
    }

    private func json(_ run: TimedCheck, isSame: Bool) -> String {
        SpacedJSON.object([
            ("same", "\(isSame)"), ("source", SpacedJSON.string(source)),
            ("expectedStates", "\(distinctStates)"), ("expectedDepth", depth.map { "\($0)" } ?? "null"),
            ("check", run.json(withSteps: false)),
        ])
    }
}
