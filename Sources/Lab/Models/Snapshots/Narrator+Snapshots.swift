extension Narrator {
    /// Shows the recorded amounts and the cut.
    static func snapshot<Core>() -> Narrator where P == SnapshotProcess<Core> {
        var narrator = Narrator()
        narrator.hasRecorded = { $0.recordedTokens != nil }
        narrator.explain = { step in
            guard step.before.recordedTokens == nil, let tokens = step.after.recordedTokens else {
                return ([], step.before.tokens == step.after.tokens ? nil : "has \(step.after.tokens)")
            }
            return (["it records \(tokens)"], "records \(tokens)")
        }
        narrator.recordsFirst = { $0.after.recordedTokens != $0.after.tokens }
        return narrator
    }
}
