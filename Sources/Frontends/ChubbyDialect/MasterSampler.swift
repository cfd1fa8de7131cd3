import ChubbyProtocol
import Coordination
import NIOCore

/// Derives the gauges of `CellMetrics` from the master's inputs, outputs and state.
struct MasterSampler {
    /// A sample visits every session, so it is not taken for each step.
    private static let interval: TimeAmount = .milliseconds(500)
    /// Every write waits for a round trip to a quorum. A write counts as blocked only beyond this.
    private static let ordinaryWait: TimeAmount = .milliseconds(100)

    /// The arrival of each write that is neither proposed nor answered.
    private var arrivals: [UInt64: NIODeadline] = [:]
    private var nextSample: NIODeadline = .distantPast
    private var sampledEpoch: UInt64?

    mutating func note(_ input: MasterInput) {
        switch input {
        case .called(let call, let method, let request) where request.mayChangeNode(by: method):
            arrivals[call] = .now()
        case .restoring(let call, _): arrivals[call] = .now()
        default: break
        }
    }

    mutating func note(_ output: MasterOutput, of master: CellMaster) {
        guard !arrivals.isEmpty else { return }
        switch output {
        case .answer(let call, _): arrivals[call] = nil
        case .propose(let token, _):
            if let call: UInt64 = master.origin(ofProposal: token)?.call { arrivals[call] = nil }
        default: break
        }
    }

    /// Nil while the previous sample is recent enough.
    mutating func sample(_ master: CellMaster) -> CellMetrics.Gauges? {
        let now: NIODeadline = .now()
        guard now >= nextSample || master.epoch != sampledEpoch else { return nil }
        (nextSample, sampledEpoch) = (now + Self.interval, master.epoch)
        let waits: CellWaits = master.waits
        let blocked: [TimeAmount] =
            waits.blockers.isEmpty ? [] : arrivals.values.map { now - $0 }.filter { $0 >= Self.ordinaryWait }
        return CellMetrics.Gauges(
            isMaster: master.epoch != nil, sessions: master.sessionCount,
            lockWaiters: waits.lockWaiters.count,
            blockingSessions: waits.blockers.count, blockedWrites: blocked.count,
            longestWriteWaitSeconds: Double(blocked.max()?.nanoseconds ?? 0) / 1e9)
    }
}
