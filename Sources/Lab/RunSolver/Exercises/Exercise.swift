import Simulation
import SpaceTime
import TextForms

/// An exercise sheet. A topic and a seed give the same sheet on every machine.
package struct Exercise: Sendable {
    package static let seeds: ClosedRange<Int> = 0...Int(Int32.max)

    package let seed: Int
    /// The run in the typed format.
    package let run: String
    package private(set) var section: Solution.Section

    package var title: String { "\(section.topic.title): exercise \(seed)" }
    package var questions: [Solution.Answer] { section.answers.filter { $0.form != nil } }

    package init(_ topic: Topic, seed: Int) throws {
        var generator = RunGenerator(
            random: SeededRandom(seed: UInt64(seed) << 8 | UInt64(topic.rawValue.utf8.reduce(0, &+))))
        var draft: (run: String, section: Solution.Section)
        var attempts: Int = 0
        repeat {
            let run: String = generator.run(for: topic)
            draft = (run, try Solution(run, topics: [topic]).sections[0])
            attempts += 1
        } while attempts < 100 && !Self.isInstructive(draft.section)
        (self.seed, run, section) = (seed, draft.run, draft.section)
        section.sketch.title = title
    }

    /// Whether the rule that the topic teaches makes a difference in this run.
    static func isInstructive(_ section: Solution.Section) -> Bool {
        func values(_ prefix: String) -> [String] {
            section.answers.filter { $0.question.hasPrefix(prefix) }.map(\.value)
        }
        switch section.topic {
        case .fifo, .causal: return values("Buffered").contains { $0 != "none" }
        case .snapshot: return values("Channel").contains { $0 != "empty" }
        case .cuts: return Set(values("Cut")).count == 2
        case .sequencer: return values("Sequence") != values("Sequence").sorted()
        case .isis: return Set(values("Agreed").map(\.last)).count > 1
        case .paxos: return values("A").contains { $0 == "nack" || $0.hasPrefix("promise (") }
        case .liveness: return Set(values("The run")).count == 2
        case .flp: return Set(values("After")).count == 2
        case .lamport, .vector, .order, .rounds: return true
        }
    }

    /// The diagram with the questions below it.
    package func svg(showsAnswers: Bool) -> String {
        var diagram: SpaceTimeRun = section.diagram(showsAnswers: showsAnswers)
        diagram.conclude(section.assumptions)
        for (index, answer) in questions.enumerated() {
            diagram.conclude(
                "\(index + 1). \(answer.question)"
                    + (showsAnswers ? ": \(answer.value)" : " (\(answer.form ?? "")):"))
        }
        return diagram.figure
    }

    /// The questions are comments, so the sheet is itself a run that can be solved.
    package func text(showsAnswers: Bool) -> String {
        let list: [String] = questions.enumerated().map { index, answer in
            "# \(index + 1). \(answer.question)"
                + (showsAnswers ? ": \(answer.value)\n#     \(answer.reason)" : " (\(answer.form ?? "")):")
        }
        let assumptions: [String] = HelpText.wrapped(section.assumptions).split(separator: "\n").map {
            "# \($0)"
        }
        return (["title: \(title)", "show: \(section.topic)"] + assumptions + ["", run, ""] + list).joined(
            separator: "\n") + "\n"
    }
}
