extension PaxosSolver {
    /// Solves a changed copy of a run. Nil if the change makes it impossible, such as an arrival before its send.
    init?(variant run: String) {
        guard let text = try? RunText(run), let acceptors = text[.acceptors] else { return nil }
        try? self.init(text, acceptors: acceptors)
    }

    /// How many changed copies a search may solve, at one step for each line and each event.
    var allowedVariants: Int { script.text.searchLimit / max(1, script.lines.count + sketch.steps.count) }
}
