extension CellSpace: JumpingSpace {
    /// A client refuses a master with an earlier epoch, and must not take another client's session for its own.
    mutating func onJump(_ jump: RevisionJump, in turn: inout Turn) throws {
        // The first master creates the cell's root when it finds the epoch 0.
        guard state.epoch > 0 else { return }
        state.epoch = jump.counter(after: state.epoch)
        state.lastSession = jump.counter(after: state.lastSession)
        try CellTable.state.put(state.encoded, for: [], in: turn.transaction)
    }
}
