import ChubbyProtocol

// The storage accounting of Chubby's state, and the checks of its rows after a restore.
extension CellSpace {
    package static var apiName: String { "chubby" }

    package static func checkRestored(_ numbers: RestoredNumbers) throws {
        let longest = RestoredNumbers.secondsLimit * 1000
        let state = try CellState(from: numbers.reader)
        try numbers.check("Chubby counter", state.epoch, state.lastSession, state.sessions, state.lastDelay)
        try numbers.check("Chubby counter", state.window.floor, state.window.mark, state.window.bytes)
        try numbers.check("Chubby lease", state.longestLeaseMillis, limit: longest)
        try numbers.visit(CellTable.nodes) { (node: CellNode) in
            let stat = node.stat
            try numbers.check(
                "Chubby generation", stat.contentGeneration, stat.lockGeneration, stat.accessGeneration)
            try numbers.check("Chubby file length", stat.length, limit: UInt64(UInt32.max))
        }
        try numbers.visit(CellTable.usage) { (usage: CellUsage) in
            try numbers.check("Chubby usage", usage.nodes, usage.bytes)
        }
        try numbers.visit(CellTable.holds) { (hold: LockHold) in
            try numbers.check("lock delay", hold.delayMillis, limit: longest)
        }
        try numbers.visit(CellTable.delays) { (delay: LockDelay) in
            try numbers.check("lock delay", delay.millis, limit: longest)
        }
    }
}
