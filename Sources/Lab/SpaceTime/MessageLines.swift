/// How the messages of a run are told apart: a colour for each phase, solid for requests and dashed for
/// answers.
struct MessageLines {
    struct Line: Hashable {
        /// For the legend.
        let name: String
        /// Messages of one phase are shown or hidden together.
        let phase: String
        /// Classes of the style sheet.
        let style: String
    }

    /// Those that the run uses, in the order of the legend.
    let lines: [Line]
    /// By message, its place in `lines`.
    let places: [Int]

    init(_ run: SpaceTimeRun) {
        let words = run.messages.map { $0.kind == .marker ? "" : Self.word(of: $0.label) }
        let phases = run.notes.phases.isEmpty ? Self.phases(of: run, words) : run.notes.phases
        var known: [(word: String, line: Line)] = []
        for (number, phase) in phases.prefix(Palette.phases).enumerated() {
            for (place, word) in phase.words.enumerated() {
                let name = phase.name == word ? word : "\(phase.name): \(word)"
                let style = "phase\(number + 1)" + (place > 0 ? " answer" : "")
                known.append((word, Line(name: name, phase: phase.name, style: style)))
            }
        }
        let plain = [SpaceTimeRun.Message.Kind.application, .marker, .control].map {
            (kind: $0, line: Self.line(of: $0, isRest: !known.isEmpty))
        }
        let all = known.map(\.line) + plain.map(\.line)
        let chosen = zip(run.messages, words).map { message, word in
            known.firstIndex { $0.word == word }
                ?? known.count + (plain.firstIndex { $0.kind == message.kind } ?? 0)
        }
        let used = Set(chosen).sorted()
        lines = used.map { all[$0] }
        places = chosen.map { used.firstIndex(of: $0) ?? 0 }
    }

    private static func line(of kind: SpaceTimeRun.Message.Kind, isRest: Bool) -> Line {
        let name =
            switch kind {
            case .application: "messages of the application"
            case .marker: "markers"
            case .control: isRest ? "other messages of the protocol" : "messages of the protocol"
            }
        return Line(name: name, phase: name, style: "")
    }

    /// `prepare` of `prepare(1.p1)`, of `a prepare` and of `v1 prepare(1.p1)`.
    static func word(of label: String) -> String {
        let words = label.prefix { $0 != "(" }.split(separator: " ").drop { ["a", "an", "the"].contains($0) }
        let word = words.first { $0.allSatisfy(\.isLetter) } ?? words.first ?? ""
        return String(word.prefix { $0.isLetter })
    }

    /// One for each word, in the order of their first messages, so that colours stay while a run grows.
    private static func phases(of run: SpaceTimeRun, _ words: [String]) -> [RunNotes.Phase] {
        var found: [String] = []
        for (message, word) in zip(run.messages, words) where found.count < Palette.phases {
            if message.kind == .control, !word.isEmpty, !found.contains(word) { found.append(word) }
        }
        return found.map { RunNotes.Phase($0, [$0]) }
    }
}
